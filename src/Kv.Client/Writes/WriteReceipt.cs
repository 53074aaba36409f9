namespace Kv.Client;

/// <summary>The receipt of a write that took effect.</summary>
/// <param name="Revision">
/// The key's new revision. Revisions increase strictly for one key, and do not order different keys.
/// </param>
/// <param name="RegionId">The region that executed the write.</param>
public readonly record struct WriteReceipt(ulong Revision, ulong RegionId);
