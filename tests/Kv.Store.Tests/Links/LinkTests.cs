using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Links;

namespace Kv.Store.Tests.Links;

public sealed class LinkTests
{
    private readonly Link _link = new(incarnation: 1, Instant.FromMs(1));
    private readonly LinkNews _news = new();
    private Instant _now = Instant.FromMs(10_000);

    [Fact]
    public void Appends_ThatDoNotArrive_BlockTheLink_UntilALargeProbeDoes()
    {
        Run(seconds: 1);
        Assert.Equal((false, 1), (_link.IsBlocked, _link.TakeProbe(_now)));
        Run(seconds: 2);
        Run(seconds: 5, static news => news.AppendArrivals++);
        Assert.Equal((true, Link.LargeProbeBytes), (_link.IsBlocked, _link.TakeProbe(_now)));

        _news.LargeProbes++;
        Run(seconds: 1, static news => news.AppendArrivals++);

        Assert.False(_link.IsBlocked);
    }

    [Fact]
    public void LongDelayOrPause_BlocksNoLink()
    {
        Run(seconds: 4, roundTripMs: 4_000);
        _now = _now.PlusMs(60_000);
        Run(seconds: 1);

        Assert.False(_link.IsBlocked);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(-100)]
    public void ClockDrift_DuringAnHourOfQueueing_IsNoDistance(int driftPerSecond)
    {
        var delay = new LinkDelay();
        for (int second = 0; second < 3_600; second++)
        {
            delay.Add(second == 0 ? 2_000 : 200_000, inbound: -5_000_000 + (second * driftPerSecond));
            delay.EndSecond();
        }

        Assert.Equal((200_000, 2_000), (delay.RoundTrip, delay.WithoutOwnQueue));
    }

    [Fact]
    public void Verdict_ThatReturns_LastsTwiceAsLong()
    {
        var verdict = new SlowVerdict(SlownessCause.Disk);
        int SecondsUntil(bool isSlow) => Enumerable.Range(1, 1_000).First(_ =>
        {
            verdict.Judge(isSlow ? 200_000 : 2_000, usual: 2_000);
            return verdict.Current is not null == isSlow;
        });

        Assert.Equal(
            [5, 15, 5, 30], [SecondsUntil(true), SecondsUntil(false), SecondsUntil(true), SecondsUntil(false)]);
    }

    [Theory]
    [InlineData(19_000, 100)]
    [InlineData(400_000, 100_000)]
    [InlineData(400_000, 0)]
    public void Delay_ThatIsShortOrUsualOrAlone_IsNotSlow(long own, long usual)
    {
        var verdict = new SlowVerdict(SlownessCause.Disk);
        for (int second = 0; second < 60; second++)
        {
            verdict.Judge(own, usual);
        }

        Assert.Null(verdict.Current);
    }

    private void Run(int seconds, Action<LinkNews>? change = null, int roundTripMs = 2)
    {
        for (int beat = 1; beat <= 4 * seconds; beat++)
        {
            _link.OnAppendSent(_now);
            _now = _now.PlusMs(250);
            _news.SentAt++;
            _news.Echo = Link.Microseconds(_now.PlusMs(-roundTripMs));
            change?.Invoke(_news);
            _link.OnNews(_news.Clone(), _now);
        }
    }
}
