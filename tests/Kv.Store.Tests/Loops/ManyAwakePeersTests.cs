using Kv.Raft;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Loops;

/// <summary>Peers that take turns at ticks keep their leases, elect, sleep and cut their logs.</summary>
public sealed class ManyAwakePeersTests : IDisposable
{
    private readonly StoreGroup _group = new(3, configure: static options => options with { ManyAwakePeers = 1 });

    public void Dispose() => _group.Dispose();

    [Theory]
    [InlineData(100, false)]
    [InlineData(500, true)]
    [InlineData(2_000, true)]
    public void Writes_ReplaceHeartbeatsWhenFrequent_AndTheLeaseNeverEnds(int everyMs, bool needsHeartbeats)
    {
        ulong leader = _group.AwaitLeader();
        _group.Sent.Clear();
        for (int ms = 0; ms < 6_000; ms += 50)
        {
            if (ms % everyMs == 0)
            {
                _group.Put(leader, "key", $"{ms}");
            }

            _group.Pass(50);
            Assert.True(_group[leader].IsLeader, $"no lease after {ms} ms");
        }

        Assert.Equal(needsHeartbeats, _group.Sent.Any(static sent => sent.Kind == (uint)MessageKind.Heartbeat));
    }

    [Fact]
    public void LeaderIsCutOff_AnotherLeadsWithinTwoSeconds()
    {
        ulong leader = _group.AwaitLeader();

        _group.Isolate(leader);
        _group.Pass(2_000);

        Assert.NotEqual(leader, Assert.Single([1UL, 2UL, 3UL], store => _group[store].IsLeader));
    }

    [Fact]
    public void QuietRegion_SendsNothing_AndKeepsNoEntry()
    {
        _group.AwaitLeader();
        _group.Write("key", "value");
        _group.Pass(6_000);
        _group.Sent.Clear();

        _group.Pass(2_000);

        Assert.Empty(_group.Sent);
        Assert.All(
            [1UL, 2UL, 3UL], store => Assert.Equal(_group[store].Show().LogLast + 1, _group[store].Show().LogFirst));
    }
}
