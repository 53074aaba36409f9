using Google.Protobuf;
using Kv.Client;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <summary>What is known about whether a cluster has changed a key.</summary>
internal enum Changed
{
    No,
    Maybe,
    Yes,
}

/// <summary>The deletes of a cluster since some revisions, as far as its regions remember them (Change law).</summary>
internal sealed class RememberedDeletes
{
    private const long BytesMax = 256 << 20;

    /// <summary>Of the objects around a key.</summary>
    private const int KeyOverheadBytes = 96;

    private readonly HashSet<ByteString> _keys = [];

    /// <summary>Holds a <see cref="Changed"/> for the keys of each range.</summary>
    private RevisionMap _ranges = RevisionMap.Zero;
    private long _bytes;

    /// <summary>Those of a cluster about which nothing is known.</summary>
    public static RememberedDeletes Unknown =>
        new() { _ranges = RevisionMap.Zero.With(KeyInterval.All, (ulong)Changed.Maybe) };

    /// <summary>Has every delete that was acknowledged before the call. Beyond its memory, it knows no more.</summary>
    public static async Task<RememberedDeletes> ReadAsync(
        IKvClient cluster, KvRange range, KvCursor since, CancellationToken cancellationToken)
    {
        var deletes = new RememberedDeletes();
        var options = new KvWatchOptions { From = since, KeysOnly = true };
        await foreach (KvChanges batch in cluster.WatchAsync(range, options, cancellationToken))
        {
            foreach (Change change in batch.Response.Changes)
            {
                deletes.Add(change);
            }

            if (deletes._bytes > BytesMax)
            {
                deletes._ranges = Unknown._ranges;
                break;
            }

            if (batch.IsCurrent)
            {
                break;
            }
        }

        return deletes;
    }

    /// <summary>A key that has expired counts as deleted.</summary>
    public Changed Find(ReadOnlySpan<byte> key) =>
        ByteString.CopyFrom(key) is var copy && _keys.Contains(copy) ? Changed.Yes : (Changed)_ranges[copy];

    private void Add(Change change)
    {
        if (change.Kind is ChangeKind.Reset or ChangeKind.RangeDeleted)
        {
            Changed known = change.Kind == ChangeKind.Reset ? Changed.Maybe : Changed.Yes;
            _ranges = _ranges.With(new KeyInterval(change.Key, change.EndKey), (ulong)known);
            _bytes += change.Key.Length + change.EndKey.Length + KeyOverheadBytes;
        }
        else if (change.Kind == ChangeKind.Delete && _keys.Add(ByteString.CopyFrom(change.Key.Span)))
        {
            _bytes += change.Key.Length + KeyOverheadBytes;
        }
    }
}
