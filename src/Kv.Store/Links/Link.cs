// Owns what this store measures of the link to one incarnation of another store (Link law). Invariant: silence counts
// only between heartbeats that the other store has echoed, so no delay or pause makes a link blocked.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Links;

internal sealed class Link(ulong incarnation, Instant createdAt)
{
    /// <summary>More than a jumbo frame carries.</summary>
    public const int LargeProbeBytes = 10_000;

    private const int BlockedMs = 2 * StoreTimes.SilenceMs;
    private const int ProbeMs = BlockedMs / 4;
    private const int CongestedMs = 500;

    /// <summary>A longer gap between two echoes is a silence of the whole link, which is another fault.</summary>
    private const int EchoGapMsMax = 500;

    private Instant _newsAt;

    /// <summary>Silence is counted up to here; never = nothing was sent since bytes last arrived.</summary>
    private Instant _countedTo = Instant.Never;

    /// <summary>The first append since all earlier ones were seen to arrive, and the last one.</summary>
    private (long First, long Last) _appendsSentAt;

    private long _appendEcho;
    private long _silentMs;
    private Instant _probeAt;
    private ulong _largeProbes;
    private ulong _receivedBytes;

    public ulong Incarnation => incarnation;

    /// <summary>The newest that the other store has sent.</summary>
    public LinkNews News { get; private set; } = new();

    /// <summary>This store's heartbeats arrive, and its appends do not.</summary>
    public bool IsBlocked { get; private set; }

    public LinkDelay Delay { get; } = new();

    /// <summary>Counts what has arrived at the other store.</summary>
    public ByteRate Sent { get; } = new();

    public ByteRate Received { get; } = new();

    /// <summary>By how much heartbeats overtake the appends.</summary>
    public long BacklogMs { get; private set; }

    public bool IsCongested => BacklogMs >= CongestedMs;

    /// <summary>A transfer of leadership over it would time out.</summary>
    public bool IsTooLate => Math.Max(0, BacklogMs) + (Delay.RoundTrip / 1_000) >= CongestedMs;

    public bool IsNarrowerThan(Link other) =>
        IsCongested && !other.IsCongested && other.Sent.PerSecond > 2 * Sent.PerSecond;

    public void OnAppendSent(Instant now)
    {
        bool hasCaughtUp = News.AppendEcho >= _appendsSentAt.Last;
        _appendsSentAt = (hasCaughtUp ? Microseconds(now) : _appendsSentAt.First, Microseconds(now));
        ExpectArrival(now);
    }

    public void ExpectArrival(Instant now) => _countedTo = _countedTo == Instant.Never ? now : _countedTo;

    public void OnEnvelope(StoreEnvelope envelope, int bytes)
    {
        _receivedBytes += (ulong)bytes;
        _appendEcho = Math.Max(_appendEcho, envelope.AppendSentAt);
        _largeProbes += envelope.Probe.Length >= LargeProbeBytes ? 1u : 0;
    }

    public void OnNews(LinkNews news, Instant now)
    {
        if (news.SentAt <= News.SentAt)
        {
            return;
        }

        bool hasEcho = news.Echo >= Microseconds(createdAt) && news.Echo <= Microseconds(now) && news.EchoAge >= 0;
        if (hasEcho)
        {
            Delay.Add(Microseconds(now) - news.Echo - news.EchoAge, inbound: Microseconds(now) - news.SentAt);
            long oldest = Math.Max(news.AppendEcho, _appendsSentAt.First);
            BacklogMs = news.AppendEcho >= _appendsSentAt.Last ? 0 : (news.Echo - oldest) / 1_000;
        }

        if (news.AppendArrivals != News.AppendArrivals)
        {
            _countedTo = Instant.Never;
            _silentMs = 0;
        }
        else if (hasEcho)
        {
            CountSilenceTo(new Instant(news.Echo * 1_000));
        }

        // A new connection carries small messages even where the MTU is wrong. So only a large probe clears a link.
        IsBlocked = _silentMs >= BlockedMs || (IsBlocked && news.LargeProbes == News.LargeProbes);
        News = news;
        _newsAt = now;
    }

    public void Describe(LinkNews news, Instant now)
    {
        news.Echo = News.SentAt;
        news.EchoAge = Microseconds(now) - Microseconds(_newsAt);
        news.AppendEcho = _appendEcho;
        news.LargeProbes = _largeProbes;
        news.ReceivedBytes = _receivedBytes;
    }

    /// <summary>The size of the probe to send now; 0 = none. A small one shows if only an append was lost.</summary>
    public int TakeProbe(Instant now)
    {
        if (now < _probeAt || (!IsBlocked && !IsCongested && _silentMs < ProbeMs))
        {
            return 0;
        }

        _probeAt = now.PlusMs(ProbeMs);
        return IsBlocked ? LargeProbeBytes : 1;
    }

    public void EndSecond()
    {
        Delay.EndSecond();
        Sent.EndSecond(News.ReceivedBytes);
        Received.EndSecond(_receivedBytes);
    }

    public static long Microseconds(Instant time) => time.Nanoseconds / 1_000;

    private void CountSilenceTo(Instant echoed)
    {
        if (echoed > _countedTo)
        {
            _silentMs += Math.Min(echoed.MsSince(_countedTo), EchoGapMsMax);
            _countedTo = echoed;
        }
    }
}
