using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Store.Watching;

/// <summary>
/// States that these are all changes of the keys with a revision above <see cref="From"/>, up to <see cref="To"/>. That
/// stays true whatever becomes of the region, so regions share blocks through splits and merges (Change law).
/// </summary>
internal sealed class ChangeBlock(KeyInterval keys, ulong from, ulong to, PackedChanges changes)
{
    /// <summary>Of the objects around the bytes.</summary>
    private const int OverheadBytes = 192;

    /// <summary>Of the fields around the bytes, in a response.</summary>
    private const int FieldBytes = 32;

    /// <summary>One watcher causes two reads: one to wake its poll, and one to fill it.</summary>
    private const int PackedReadsMax = 2;

    private PackedChanges? _packed = changes;
    private Change[]? _unpacked;
    private int _readCount;

    public KeyInterval Keys => keys;

    public ulong From => from;

    public ulong To => to;

    public bool IsEvicted => _unpacked is null && _packed is null;

    public long Bytes { get; } = keys.Start.Length + keys.End.Length + OverheadBytes + changes.DataBytes
        + ((long)changes.Count * (OverheadBytes + FieldBytes));

    /// <summary>At most what the change takes in a response.</summary>
    public static long BytesOf(Change change) =>
        change.Key.Length + change.EndKey.Length + change.Value.Length + FieldBytes;

    /// <summary>In the order of apply; null = evicted. A block that has several watchers stays unpacked.</summary>
    /// <param name="keysOnly">The changes may lack their values.</param>
    public Change[]? Read(bool keysOnly)
    {
        if (_packed is not null && ++_readCount > PackedReadsMax)
        {
            (_unpacked, _packed) = (_packed.Unpack(keysOnly: false), null);
        }

        return _unpacked ?? _packed?.Unpack(keysOnly);
    }

    public void Evict() => (_unpacked, _packed) = (null, null);
}
