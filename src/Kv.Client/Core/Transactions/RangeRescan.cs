// Owns the second scan of a commit's ranges, keys only, while its range intents keep writers out (Range law).
// Invariant: every key of the ranges is in exactly one call that is not settled, or was compared.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

internal sealed class RangeRescan(ClientPump pump, RegionOperation commit, CheckedRanges ranges)
{
    private readonly List<(RegionCall Call, KeyInterval Range)> _pages = [];
    private readonly Dictionary<ByteString, ulong> _unseen = new(ranges.Rows);
    private int _unanswered;

    public IEnumerable<RegionCall> Calls => _pages.Select(static page => page.Call);

    public bool IsDone => _unanswered == 0 || Conflict is not null;

    /// <summary>A row that has changed, or the key of a range with a new row; null = none so far.</summary>
    public ByteString? Conflict { get; private set; }

    /// <summary>Rows with a TTL and without an intent: they could expire before the commit.</summary>
    public List<ByteString> Expiring { get; } = [];

    /// <summary>Reads a range, or a part of one, beside the others.</summary>
    public void Read(KeyInterval range)
    {
        var call = new RegionCall(pump, commit, range.Start.Length + range.End.Length)
        {
            Key = range.Start,
            First = _pages.Count,
        };
        _pages.Add((call, range));
        _unanswered++;
        pump.DispatchSoon(call);
    }

    /// <summary>One row more than expected shows a difference, so the page is no larger than that.</summary>
    public ScanRequest RequestOf(RegionCall call, TransactionId transaction)
    {
        KeyInterval page = PageOf(call);
        (int count, long bytes) = ranges.SizeOf(page);
        return new ScanRequest
        {
            StartKey = page.Start,
            EndKey = page.End,
            KeysOnly = true,
            Limit = (uint)count + 1,
            BytesMax = (uint)bytes + 1,
            Transaction = transaction,
        };
    }

    public void OnPage(RegionCall call, ScanResponse page)
    {
        Invariant.Require(_pages[call.First].Call == call && !IsDone);
        call.Settle(BatchPartOutcome.Applied, revision: 0, error: null);
        _unanswered--;
        foreach (KeyValue row in page.Rows)
        {
            Conflict ??= Compare(row);
        }

        KeyInterval rest = _pages[call.First].Range with { Start = page.More ? page.NextKey : PageOf(call).End };
        if (Conflict is null && !rest.IsEmpty)
        {
            Read(rest);
        }
        else if (_unanswered == 0)
        {
            Conflict ??= _unseen.Keys.FirstOrDefault();
        }
    }

    private ByteString? Compare(KeyValue row)
    {
        if (!_unseen.Remove(row.Key, out ulong revision))
        {
            // The intent of a key that is held has checked it.
            return ranges.IsChecked(row.Key) ? null : ranges.NameOf(row.Key);
        }

        if (row.TtlMs > 0)
        {
            Expiring.Add(row.Key);
        }

        return revision == row.Revision ? null : row.Key;
    }

    private KeyInterval PageOf(RegionCall call) =>
        _pages[call.First].Range.And(KeyInterval.Of([], call.Region!.End.Span));
}
