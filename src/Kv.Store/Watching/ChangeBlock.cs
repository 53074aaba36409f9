using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Store.Watching;

/// <summary>
/// States that these are all changes of the keys with a revision above <see cref="From"/>, up to <see cref="To"/>. That
/// stays true whatever becomes of the region, so regions share blocks through splits and merges (Change law).
/// </summary>
internal sealed class ChangeBlock(KeyInterval keys, ulong from, ulong to, Change[] changes)
{
    /// <summary>Of the objects around the bytes.</summary>
    private const int OverheadBytes = 192;

    /// <summary>Larger changes would cost more to copy than their objects cost to collect.</summary>
    private const int PackedChangeBytesMax = 2_048;

    private Change[]? _changes = changes;
    private byte[]? _packed;
    private bool _wasUnpacked;

    public KeyInterval Keys => keys;

    public ulong From => from;

    public ulong To => to;

    public bool IsEvicted => _changes is null && _packed is null;

    public long Bytes { get; } = keys.Start.Length + keys.End.Length + ((1L + changes.Length) * OverheadBytes)
        + changes.Sum(BytesOf);

    /// <summary>At most what the change takes in a response.</summary>
    public static long BytesOf(Change change) => change.Key.Length + change.EndKey.Length + change.Value.Length + 32;

    /// <summary>In the order of apply; null = evicted. From its second reader on, a block stays unpacked.</summary>
    public Change[]? Read()
    {
        if (_packed is null)
        {
            return _changes;
        }

        Change[] unpacked = [.. ChangesResponse.Parser.ParseFrom(_packed).Changes];
        if (_wasUnpacked)
        {
            (_changes, _packed) = (unpacked, null);
        }

        _wasUnpacked = true;
        return unpacked;
    }

    /// <summary>
    /// Keeps the changes as one array. Most blocks are read once or never, and the garbage collector would trace and
    /// move five objects for each of their changes.
    /// </summary>
    public void Pack()
    {
        if (_changes is { Length: > 0 } all && Bytes / all.Length <= PackedChangeBytesMax)
        {
            (_changes, _packed) = (null, new ChangesResponse { Changes = { all } }.ToByteArray());
        }
    }

    public void Evict() => (_changes, _packed) = (null, null);
}
