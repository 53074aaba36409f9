namespace Kv.Client;

/// <summary>One page of a scan.</summary>
/// <param name="Rows">The rows, in the order of the scan.</param>
/// <param name="ContinuationToken">
/// Continues the scan after these rows; null on the last page. It is safe in a URL and does not expire. It encodes the
/// last key of the page, without encryption.
/// </param>
public sealed record KvPage(IReadOnlyList<KeyValueEntry> Rows, string? ContinuationToken)
{
    internal const int DefaultSize = 100;
}
