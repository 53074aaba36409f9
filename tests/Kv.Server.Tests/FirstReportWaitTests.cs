using Kv.Protocol.V1;
using Kv.Server.Client;

namespace Kv.Server.Tests;

public sealed class FirstReportWaitTests
{
    private readonly StepClock _clock = new();

    [Fact]
    public async Task Status_OfANewPlacementDriver_WaitsForTheFirstRegion()
    {
        var counts = new Queue<uint>([0, 0, 3, 4]);

        ClusterStatusResponse status = await ReadAsync(counts.Dequeue);

        Assert.Equal(3u, status.RegionCount);
    }

    [Fact]
    public async Task Status_WithoutAnyReport_IsReturnedAsIncomplete()
    {
        ClusterStatusResponse status = await ReadAsync(() =>
        {
            _clock.Seconds++;
            return 0;
        });

        Assert.False(status.Complete);
    }

    private Task<ClusterStatusResponse> ReadAsync(Func<uint> regionCount) =>
        new FirstReportWait(_clock).ReadStatusAsync(
            () => Task.FromResult(new ClusterStatusResponse { RegionCount = regionCount() }),
            TestContext.Current.CancellationToken);
}
