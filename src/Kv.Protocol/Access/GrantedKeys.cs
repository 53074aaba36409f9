using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Protocol.Access;

/// <summary>The union of some grants. Ranges that touch are joined.</summary>
internal sealed class GrantedKeys
{
    private readonly List<KeyInterval> _ranges = [];

    public GrantedKeys(IEnumerable<AccessGrant> grants)
    {
        foreach (AccessGrant grant in grants.OrderBy(static one => one.StartKey.Memory, KeyOrder.Instance))
        {
            if (_ranges is not [.., var last] || !(last.IsBelowEnd(grant.StartKey) || last.End == grant.StartKey))
            {
                _ranges.Add(new KeyInterval(grant.StartKey, grant.EndKey));
            }
            else if (!Reaches(last, grant.EndKey))
            {
                _ranges[^1] = last with { End = grant.EndKey };
            }
        }
    }

    /// <summary>Whether it has the key, or with an end the whole range.</summary>
    public bool Covers(ByteString key, ByteString? end)
    {
        (int low, int high) = (0, _ranges.Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            bool beginsBefore = _ranges[middle].Start.Span.SequenceCompareTo(key.Span) <= 0;
            (low, high) = beginsBefore ? (middle + 1, high) : (low, middle);
        }

        return low > 0 && (end is null ? _ranges[low - 1].IsBelowEnd(key) : Reaches(_ranges[low - 1], end));
    }

    private static bool Reaches(KeyInterval range, ByteString end) =>
        range.End.IsEmpty || (!end.IsEmpty && end.Span.SequenceCompareTo(range.End.Span) <= 0);
}
