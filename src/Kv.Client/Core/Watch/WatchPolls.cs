using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>Which poll of a watch has which keys. No two overlap. Used by the pump only.</summary>
internal sealed class WatchPolls
{
    private static readonly Comparer<(KeyInterval Keys, RegionCall Call)> ByStart =
        Comparer<(KeyInterval Keys, RegionCall Call)>.Create(
            static (a, b) => a.Keys.Start.Span.SequenceCompareTo(b.Keys.Start.Span));

    private readonly List<(KeyInterval Keys, RegionCall Call)> _ordered = [];
    private readonly Dictionary<RegionCall, KeyInterval> _keys = [];

    public int Count => _ordered.Count;

    public KeyInterval this[RegionCall call] => _keys[call];

    public bool Has(RegionCall call) => _keys.ContainsKey(call);

    /// <summary>Gives the keys to a call, and drops the polls that had any. Returns what else those had.</summary>
    public List<KeyInterval> Assign(RegionCall call, KeyInterval keys)
    {
        int first = _ordered.BinarySearch((keys, call), ByStart);
        first = first >= 0 ? first : ~first;
        first -= first > 0 && _ordered[first - 1].Keys.IsBelowEnd(keys.Start) ? 1 : 0;
        var left = new List<KeyInterval>();
        int end = first;
        for (; end < _ordered.Count && keys.IsBelowEnd(_ordered[end].Keys.Start); end++)
        {
            (KeyInterval had, RegionCall old) = _ordered[end];
            _keys.Remove(old);
            if (old != call)
            {
                old.Detach();
            }

            if (!keys.Contains(had.Start))
            {
                left.Add(had with { End = keys.Start });
            }

            if (!keys.End.IsEmpty && had.IsBelowEnd(keys.End))
            {
                left.Add(had with { Start = keys.End });
            }
        }

        // Usually one replaces one, and nothing moves.
        if (end == first)
        {
            _ordered.Insert(end++, default);
        }

        _ordered.RemoveRange(first + 1, end - first - 1);
        _ordered[first] = (keys, call);
        _keys[call] = keys;
        return left;
    }

    public void DetachAll() => _ordered.ForEach(static poll => poll.Call.Detach());
}
