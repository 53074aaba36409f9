using Kv.Base;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Remembers which keys an import has put, by 64-bit hashes. An expired row deletes such a key, and leaves any other
/// key of the cluster alone.
/// </summary>
internal sealed class ImportedKeys
{
    private const int ChunkLength = 8 * 1024;

    // A set takes three times the memory, so it is built only for the first row that needs it.
    private readonly List<List<ulong>> _chunks = [];
    private HashSet<ulong>? _set;
    private ReadOnlyMemory<byte> _highest;

    /// <param name="key">Must not change afterwards.</param>
    public void Add(ReadOnlyMemory<byte> key)
    {
        _highest = key.Span.SequenceCompareTo(_highest.Span) > 0 ? key : _highest;
        if (_set is not null)
        {
            _set.Add(HashOf(key.Span));
            return;
        }

        if (_chunks is [] or [.., { Count: ChunkLength }])
        {
            _chunks.Add(new List<ulong>(ChunkLength));
        }

        _chunks[^1].Add(HashOf(key.Span));
    }

    public bool Contains(ReadOnlySpan<byte> key)
    {
        // As for every row of a sorted file.
        if (key.SequenceCompareTo(_highest.Span) > 0)
        {
            return false;
        }

        _set ??= [.. _chunks.SelectMany(static chunk => chunk)];
        _chunks.Clear();
        return _set.Contains(HashOf(key));
    }

    private static ulong HashOf(ReadOnlySpan<byte> key)
    {
        var hash = default(HashCode);
        hash.AddBytes(key);
        return ((ulong)(uint)hash.ToHashCode() << 32) | Crc32C.Compute(key);
    }
}
