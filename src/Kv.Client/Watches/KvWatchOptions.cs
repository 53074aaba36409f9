using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>Where a watch begins, and what it delivers.</summary>
public sealed class KvWatchOptions
{
    /// <summary>Gets the cursor of the last batch that was applied; null = begin with all rows.</summary>
    public KvCursor? From { get; init; }

    /// <summary>
    /// Gets whether a watch without a cursor leaves the existing rows out. Its first batch is empty, and every write
    /// that begins after that batch is delivered.
    /// </summary>
    public bool FromNow { get; init; }

    /// <summary>Gets whether values are left out.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>
    /// Gets whether changes of TTLs and sequences are delivered too, as <see cref="ChangeKind.Touched"/>. A reset does
    /// not list the keys that have only a sequence.
    /// </summary>
    internal bool Touches { get; init; }

    /// <summary>
    /// Gets how long a current watch waits after any batch before it fetches more; 0 = briefly, and only while busy.
    /// </summary>
    internal int RestMs { get; init; }

    /// <summary>While the reader has so much left to read, no further changes are fetched.</summary>
    internal int BufferBytes { get; init; } = 16 << 20;

    /// <summary>
    /// Gets the cause each second while the watch makes no progress, and null when it does again. Runs on the pump's
    /// turn.
    /// </summary>
    internal Action<KvException?>? OnStall { get; init; }

    /// <inheritdoc cref="Core.RegionOperation.IsPrimaryOnly"/>
    internal bool IsPrimaryOnly { get; init; }

    /// <summary>Counts each batch; its reader releases it. Null = nothing does.</summary>
    internal Core.IResponseBudget? Budget { get; init; }

    internal KvWatchOptions StartingAt(KvCursor? cursor) => new()
    {
        From = cursor,
        FromNow = FromNow,
        KeysOnly = KeysOnly,
        Touches = Touches,
        RestMs = RestMs,
        BufferBytes = BufferBytes,
        OnStall = OnStall,
        IsPrimaryOnly = IsPrimaryOnly,
        Budget = Budget,
    };
}
