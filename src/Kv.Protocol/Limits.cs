namespace Kv.Protocol;

/// <summary>
/// Limits of requests. Defaults are what servers use unless configured; ceilings are what no configuration may exceed.
/// </summary>
public sealed record Limits
{
    public static readonly Limits Default = new();

    /// <summary>The highest limits of requests that a store's settings accept.</summary>
    public static readonly Limits Ceilings = new()
    {
        ValueBytesMax = ValueBytesCeiling,
        BatchCountMax = 1_000_000,
        BatchBytesMax = 64 * 1024 * 1024,
        MultiGetCountMax = 1_000_000,
    };

    /// <summary>The longest TTL: a hundred years.</summary>
    public static readonly TimeSpan TimeToLiveMax = TimeSpan.FromDays(100 * 366);

    public const int KeyBytesCeiling = 8 * 1024;

    public const int ValueBytesCeiling = 8 * 1024 * 1024;

    /// <summary>Most keys that a transaction reads or writes, besides the rows that it only scans.</summary>
    public const int TransactionKeysMax = 10_000;

    /// <summary>Most key ranges that a transaction checks.</summary>
    public const int TransactionRangesMax = 100;

    /// <summary>Keys that one page of a view lists.</summary>
    public const int ViewKeysMax = 1_000;

    /// <summary>Longest key that can be written, in bytes. Empty keys are rejected for point operations.</summary>
    public int KeyBytesMax { get; init; } = KeyBytesCeiling;

    /// <summary>
    /// Longest key that can be read or deleted: a lowered <see cref="KeyBytesMax"/> hides nothing that was written
    /// before.
    /// </summary>
    public int KnownKeyBytesMax => Math.Max(KeyBytesMax, KeyBytesCeiling);

    /// <summary>Longest bound of a range: one byte more than the longest key, so that it can follow that key.</summary>
    public int BoundBytesMax => Math.Max(KeyBytesMax, KeyBytesCeiling + 1);

    public int ValueBytesMax { get; init; } = 1024 * 1024;

    /// <summary>The longest value with its key, and with that key again for a condition.</summary>
    public int LargestPutBytes => ValueBytesMax + (2 * KeyBytesMax);

    /// <summary>Maximum mutations in one write.</summary>
    public int BatchCountMax { get; init; } = 10_000;

    /// <summary>Maximum mutations in one step of a transaction, in which each write may have a check.</summary>
    public int StepCountMax => (2 * BatchCountMax) + TransactionRangesMax;

    /// <summary>Maximum key and value bytes in one write.</summary>
    public int BatchBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>Maximum keys in one multi-get.</summary>
    public int MultiGetCountMax { get; init; } = 10_000;

    /// <summary>
    /// Maximum bytes in one scan page or multi-get response; stock gRPC clients reject responses above 4 MiB.
    /// </summary>
    public int ScanPageBytesMax { get; init; } = 1024 * 1024;

    public int ScanPageRowsMax { get; init; } = 10_000;

    /// <summary>Maximum requests in one message of a pipeline.</summary>
    public int PipelineCountMax { get; init; } = 4096;

    /// <summary>Largest message accepted on the client port.</summary>
    public int MessageBytesMax { get; init; } = 16 * 1024 * 1024;

    public V1.StoreLimits ToMessage() => new()
    {
        KeyBytesMax = (uint)KeyBytesMax,
        ValueBytesMax = (uint)ValueBytesMax,
        BatchCountMax = (uint)BatchCountMax,
        BatchBytesMax = (uint)BatchBytesMax,
        MultiGetCountMax = (uint)MultiGetCountMax,
    };
}
