namespace Kv.Client;

/// <summary>One page of documents.</summary>
/// <typeparam name="T">The type of the documents.</typeparam>
/// <param name="Items">The documents, in the order of the scan.</param>
/// <param name="ContinuationToken">Continues the scan after these documents; null on the last page.</param>
public sealed record KvPage<T>(IReadOnlyList<T> Items, string? ContinuationToken);
