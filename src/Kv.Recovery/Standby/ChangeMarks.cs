using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <summary>The keys and ranges that may have changed. Not thread-safe.</summary>
internal sealed class ChangeMarks(long bytesMax)
{
    /// <summary>Of the objects around a key.</summary>
    private const int KeyOverheadBytes = 96;

    /// <summary>Adding a range copies all others.</summary>
    private const int RangesMax = 4_096;

    private readonly HashSet<ByteString> _keys = [];

    /// <summary>1 for the keys of a marked range.</summary>
    private RevisionMap _ranges = RevisionMap.Zero;
    private long _bytes;
    private int _rangeCount;

    public bool IsEmpty => _keys.Count == 0 && _ranges.IsZero;

    /// <summary>Its owner must not add much more.</summary>
    public bool IsFull => _bytes >= bytesMax || _rangeCount >= RangesMax;

    /// <summary>Those that are in no marked range.</summary>
    public IEnumerable<ByteString> Keys => _keys.Where(key => !IsInRange(key));

    /// <summary>In key order.</summary>
    public IEnumerable<KeyInterval> Ranges =>
        _ranges.Within(KeyInterval.All).Where(static span => span.Revision != 0).Select(static span => span.Keys);

    public void Add(IEnumerable<Change> changes)
    {
        foreach (Change change in changes)
        {
            if (change.Kind is ChangeKind.RangeDeleted or ChangeKind.Reset)
            {
                Add(new KeyInterval(change.Key, change.EndKey));
            }
            else
            {
                Add(change.Key);
            }
        }
    }

    public void Add(ChangeMarks other)
    {
        foreach (KeyInterval range in other.Ranges)
        {
            Add(range);
        }

        _keys.EnsureCapacity(other._keys.Count);
        foreach (ByteString key in other._keys)
        {
            Add(key);
        }
    }

    public void Add(KeyInterval range)
    {
        _ranges = _ranges.With(range, 1);
        _rangeCount++;
    }

    private bool IsInRange(ByteString key) => !_ranges.IsZero && _ranges[key] != 0;

    private void Add(ByteString key)
    {
        if (!IsInRange(key) && _keys.Add(key))
        {
            _bytes += key.Length + KeyOverheadBytes;
        }
    }
}
