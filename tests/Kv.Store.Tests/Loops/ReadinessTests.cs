namespace Kv.Store.Tests.Loops;

public sealed class ReadinessTests : IDisposable
{
    private readonly StoreGroup _group = new(3, regions: 4, checksReadiness: true);

    public void Dispose() => _group.Dispose();

    [Fact]
    public void HealthyCluster_IsReady_AndItsRegionsStillFallAsleep()
    {
        Assert.NotNull(_group[1].WhyNotReady);

        _group.Pass(15_000);

        Assert.All([1UL, 2UL, 3UL], store => Assert.Null(_group[store].WhyNotReady));
        Assert.All(_group.Regions, region => Assert.True(_group[1].Show(region.Id.Value).Status.Asleep));
    }

    [Fact]
    public void IsolatedStore_IsNotReady_WhileTheOthersAre()
    {
        _group.Pass(10_000);

        _group.Isolate(3);
        _group.Pass(8_000);

        Assert.StartsWith("no contact with any other store", _group[3].WhyNotReady, StringComparison.Ordinal);
        Assert.Null(_group[1].WhyNotReady);
        _group.Heal();
        _group.Pass(5_000);
        Assert.Null(_group[3].WhyNotReady);
    }

    [Fact]
    public void RestartedStore_IsNotReady_UntilItHasAppliedWhatItMissed()
    {
        ulong leader = _group.AwaitLeader();
        ulong follower = (leader % 3) + 1;
        _group[follower].Kill();
        _group.Put(leader, "a", "missed");
        _group.Pass(2_000);

        _group[follower].Start();
        _group[follower].Held.Add("apply");
        for (int ms = 0; ms < 4_000; ms += 100)
        {
            _group.Pass(100);
            Assert.NotNull(_group[follower].WhyNotReady);
        }

        _group[follower].Held.Clear();
        _group.Pass(5_000);
        Assert.Null(_group[follower].WhyNotReady);
    }

    [Fact]
    public void FollowerCutFromItsLeaderAlone_IsNotReady_AndReportsTheLink()
    {
        ulong leader = _group.AwaitLeader();
        ulong follower = (leader % 3) + 1;
        _group.Pass(2_000);

        _group.Cut(leader, follower);
        for (int second = 0; second < 8; second++)
        {
            _group.Put(leader, "a", "1");
            _group.Pass(1_000);
        }

        Assert.Contains("have not caught up", _group[follower].WhyNotReady, StringComparison.Ordinal);
        Protocol.V1.UnsafeSurveyResponse? survey = null;
        _group[follower].Store!.Survey(answer => survey = answer);
        _group.Settle();
        Assert.InRange(survey!.SilentMs[leader], 7_000UL, 9_000UL);
        Assert.True(survey.Peers.Single(static peer => peer.Region.Id == 2).Behind);
    }
}
