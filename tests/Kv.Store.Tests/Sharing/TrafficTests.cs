using Kv.Protocol.V1;
using Kv.Store.Sharing;

namespace Kv.Store.Tests.Sharing;

public sealed class TrafficTests
{
    private readonly Clock _clock = new();
    private readonly TrafficTable _table;

    public TrafficTests() => _table = new TrafficTable(_clock);

    [Fact]
    public void Rates_AreOfTheLastSeconds_AndABatchOutranksSmallRequests()
    {
        Send("earlier", count: 1_000, bytes: 1);
        Pass(intervals: 2);
        Send("shop", count: 40, bytes: 10);
        Send("bulk", count: 4, bytes: 100_000);
        _table.Of("bulk", "").CountRejection();
        Pass(intervals: 1);

        CallerRate[] rates = [.. _table.Rates().Busiest];

        Assert.Equal(["bulk", "shop"], rates.Select(static rate => rate.User));
        Assert.Equal((2, 200_000, 0.5),
            (rates[0].RequestsPerSecond, rates[0].RequestBytesPerSecond, rates[0].RejectionsPerSecond));
    }

    [Fact]
    public void EverNewAddresses_TakeBoundedRows_UntilTheyAreIdle()
    {
        Traffic[] callers = [.. Enumerable.Range(0, 10_050).Select(i => _table.Of("", $"address {i}"))];
        Assert.Equal(10_001, _table.All.Count());
        Assert.Equal("others", callers[^1].Address);

        _clock.Ticks += TimeSpan.FromMinutes(11).Ticks;
        _table.Mark();

        Assert.Empty(_table.All);
        Assert.True(callers[0].IsForgotten);
    }

    private void Send(string user, int count, int bytes)
    {
        for (int i = 0; i < count; i++)
        {
            _table.Of(user, "").CountRequest(bytes);
        }
    }

    private void Pass(int intervals)
    {
        for (int i = 0; i < intervals; i++)
        {
            _clock.Ticks += TrafficTable.Interval.Ticks;
            _table.Mark();
        }
    }

    private sealed class Clock : TimeProvider
    {
        public long Ticks { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Ticks;
    }
}
