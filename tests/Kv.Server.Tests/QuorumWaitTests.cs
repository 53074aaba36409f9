using System.Collections.Concurrent;
using Kv.Base;
using Kv.Client.Health;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class QuorumWaitTests
{
    private static readonly ulong[] Ids = [1, 2, 3];

    private readonly Dictionary<ulong, Readiness> _stores = Ids.ToDictionary(id => id, _ => new Readiness());
    private readonly ConcurrentQueue<Action> _responses = [];

    [Fact]
    public Task TwoStores_ThatCheckAtTheSameTime_DoNotBothStop() => Task.Run(() =>
    {
        foreach (Readiness store in _stores.Values)
        {
            store.Set(null);
            store.SetBehind(null);
        }

        Task[] stops = [StopAsync(2), StopAsync(3)];
        while (_responses.TryDequeue(out Action? respond))
        {
            respond();
        }

        Assert.Equal([true, false], stops.Select(stop => stop.IsCompletedSuccessfully));
        Assert.Null(_stores[3].WhyNot);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Store_ThatTheQuorumNeeds_StopsOnlyIfItsApplicationHasDied(bool hasDied) => Task.Run(() =>
    {
        foreach (Readiness store in _stores.Values)
        {
            store.Set(null);
            store.SetBehind(null);
        }

        _stores[2].SetAboutToStop(true);

        Task stop = StopAsync(3, hasDied);
        while (_responses.TryDequeue(out Action? respond))
        {
            respond();
        }

        Assert.Equal(hasDied, stop.IsCompletedSuccessfully);
    });

    private Task StopAsync(ulong id, bool hasSupervisorDied = false)
    {
        var wait = new QuorumWait(int.MaxValue, _stores[id], SurveyAsync, TimeProvider.System, NullLogger.Instance)
        {
            HasSupervisorDied = () => hasSupervisorDied,
        };
        return wait.WaitAsync(id);
    }

    /// <summary>Takes the state of now, and delivers it later.</summary>
    private Task<ClusterSurvey> SurveyAsync()
    {
        var survey = new ClusterSurvey([.. Ids.Select(ResponseOf)], new Dictionary<string, string>()) { Observer = "" };
        var response = new TaskCompletionSource<ClusterSurvey>();
        _responses.Enqueue(() => response.SetResult(survey));
        return response.Task;
    }

    private UnsafeSurveyResponse ResponseOf(ulong id)
    {
        PeerDescriptor[] peers = [.. Ids.Select(one => new PeerDescriptor(new(one), new(one), PeerRole.Voter))];
        var region = new RegionDescriptor(new RegionId(2), KeySpace.UserStart, KeySpace.UserEnd, Epoch.First, peers);
        return new UnsafeSurveyResponse
        {
            Store = new StoreInfo { Id = id },
            NotReady = _stores[id].WhyNot ?? "",
            Peers = { new UnsafePeer { Region = region.ToMessage(), PeerId = id, Led = id == 1 } },
        };
    }
}
