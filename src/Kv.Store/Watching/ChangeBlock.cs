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

    public KeyInterval Keys => keys;

    public ulong From => from;

    public ulong To => to;

    /// <summary>In the order of apply; null = evicted.</summary>
    public Change[]? Changes { get; set; } = changes;

    public long Bytes { get; } = keys.Start.Length + keys.End.Length + ((1L + changes.Length) * OverheadBytes)
        + changes.Sum(BytesOf);

    /// <summary>At most what the change takes in a response.</summary>
    public static long BytesOf(Change change) => change.Key.Length + change.EndKey.Length + change.Value.Length + 32;
}
