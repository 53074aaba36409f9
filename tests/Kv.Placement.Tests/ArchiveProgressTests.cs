using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

public sealed class ArchiveProgressTests
{
    private readonly ObedientWorld _world = new(3);

    public ArchiveProgressTests()
    {
        _world.Add(1, 2, 3);
        _world.Start().Run(10);
    }

    private ulong Now => (ulong)_world.World.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    [Fact]
    public void Progress_IsKeptByTheNextDriver_UntilTheArchiveIsRetired()
    {
        ulong time = Now - 1_000;
        Record(time);

        _world.Start(term: 4).Run(2);
        Assert.Equal(time, _world.World.Status().ArchivedUnixMs);
        Assert.Equal(time, _world.World.Driver.Numbers!.ArchivedUnixMs);

        Record(0);
        Assert.Equal(0UL, _world.World.Status().ArchivedUnixMs);
    }

    [Fact]
    public void TimeInTheFuture_AndStepsOfAnotherCluster_DoNotSilenceTheAlert()
    {
        Assert.Contains("and this is cluster", Record(Now, clusterId: 999).Refusal, StringComparison.Ordinal);
        Assert.Equal(0UL, _world.World.Status().ArchivedUnixMs);

        Record(Now + 1_000_000);
        Assert.InRange(_world.World.Status().ArchivedUnixMs, 1UL, Now);
    }

    private Answer<RecordArchiveResponse> Record(ulong unixMs, ulong? clusterId = null)
    {
        var request = new RecordArchiveRequest
        {
            ClusterId = clusterId ?? _world.World.Status().ClusterId,
            UnixMs = unixMs,
        };
        return _world.Ask<RecordArchiveResponse>((driver, done) => driver.Ask(request, done));
    }
}
