using Kv.Protocol;

namespace Kv.Store.Sizes;

/// <summary>What a row of data counts, for quotas and for the size of a prefix.</summary>
internal readonly ref struct LiveRow
{
    /// <param name="key">Internal.</param>
    /// <param name="stored">With its header.</param>
    /// <param name="now">Region time.</param>
    public LiveRow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored, ulong now)
    {
        Value = StoredValue.Read(stored, out _, out ulong expiry);

        // A key with a lease lives until it is removed.
        Expiry = (expiry & StoredValue.Lease) == 0 ? expiry : 0;
        Bytes = Expiry == 0 || Expiry > now ? KeySpace.ToUser(key).Length + Value.Length : 0;
    }

    public ReadOnlySpan<byte> Value { get; }

    /// <summary>Region time; 0 = never.</summary>
    public ulong Expiry { get; }

    /// <summary>Of its key and value; 0 = it has expired.</summary>
    public long Bytes { get; }
}
