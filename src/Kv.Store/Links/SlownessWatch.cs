// Owns whether this store is much slower as a leader than the others (Link law). Each store judges itself, so a verdict
// outlasts a change of the placement leader. Invariant: a store is slow only in comparison with at least two others.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Links;

internal sealed class SlownessWatch(StoreContext context, LinkWatch links, PeerSet peers)
{
    private const int IntervalMs = 1_000;
    private const int SyncSamplesMax = 64;
    private const int RegionSamplesMax = 16;

    /// <summary>If a lower rate fills a line, the line is at fault, and not the load.</summary>
    private const int BusyBytesPerSecondMin = 64 * 1024;

    private readonly SlowVerdict _stutter = new(SlownessCause.Disk, isSevere: true);
    private readonly SlowVerdict _disk = new(SlownessCause.Disk);
    private readonly SlowVerdict _distance = new(SlownessCause.Distance);
    private readonly List<long> _syncs = [];
    private readonly LongestSyncs _longestSyncs = new();
    private Instant _due;
    private long _syncTime;
    private long _quorumTime;

    /// <summary>Null = it is not slow.</summary>
    public Slowness? Current => _stutter.Current ?? _disk.Current ?? _distance.Current;

    public void OnSync(Instant began, Instant now)
    {
        long time = Math.Max(1, Link.Microseconds(now) - Link.Microseconds(began));
        _longestSyncs.Add(time);
        if (_syncs.Count < SyncSamplesMax)
        {
            _syncs.Add(time);
        }
    }

    public void AddTo(LinkNews news)
    {
        news.SyncTime = _syncTime;
        news.LongestSyncTime = _longestSyncs.Mean;
        news.QuorumTime = _quorumTime;
    }

    public void Tick(Instant now)
    {
        if (now < _due)
        {
            return;
        }

        _due = now.PlusMs(IntervalMs);
        List<Link> heard = [.. links.Heard.Select(static one => one.Value)];
        heard.ForEach(static link => link.EndSecond());
        _syncTime = _syncs.Count > 0 ? Median(Known(_syncs)) : _syncTime;
        _syncs.Clear();
        _longestSyncs.EndSecond();
        _quorumTime = QuorumTime(static link => link.Delay.RoundTrip);

        SlownessCause? before = Current?.Cause;
        long[] longestSyncs = Known(heard.Select(static link => link.News.LongestSyncTime));
        _stutter.Judge(_longestSyncs.Mean, SlownessRule.UsualSyncTime(longestSyncs));
        _disk.Judge(_syncTime, SlownessRule.UsualSyncTime(Known(heard.Select(static link => link.News.SyncTime))));
        long[] distances = Known(heard.Select(static link => link.News.QuorumTime));
        _distance.Judge(OwnDistance(heard), distances.Length < 2 ? 0 : Median(distances));
        if (Current?.Cause != before)
        {
            LogVerdict();
        }
    }

    private static long[] Known(IEnumerable<long> times) => [.. times.Where(static time => time > 0).Order()];

    private static long Median(long[] sorted) => sorted.Length == 0 ? 0 : sorted[sorted.Length / 2];

    private long QuorumTime(Func<Link, long> roundTripOf) => Median(Known(
        peers.All.Take(RegionSamplesMax).Select(peer => links.QuorumTime(peer.Handle.Descriptor, roundTripOf))));

    private long OwnDistance(List<Link> heard)
    {
        // The queue of a store that leads most of the writes would only move with its leaders.
        double sent = heard.Sum(static link => link.Sent.PerSecond);
        bool isBusiest = sent >= BusyBytesPerSecondMin && sent > heard.Sum(static link => link.Received.PerSecond);
        long distance = isBusiest && _distance.Current is null
            ? QuorumTime(static link => link.Delay.WithoutOwnQueue)
            : _quorumTime;

        // One narrow link may be the fault of either end.
        long[] backlogs = Known(heard.Select(static link => link.News.NarrowBacklog));
        return backlogs.Length < 2 ? distance : Math.Max(distance, backlogs[^2]);
    }

    private void LogVerdict()
    {
        if (Current is { } slow)
        {
            string why = SlownessRule.Describe(context.Id.Value, slow.Cause, slow.DelayMs, slow.UsualMs);
            StoreLog.Slow(context.Logger, why);
        }
        else
        {
            StoreLog.NotSlow(context.Logger);
        }
    }
}
