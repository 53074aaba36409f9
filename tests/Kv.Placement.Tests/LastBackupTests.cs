using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

public sealed class LastBackupTests
{
    private readonly ObedientWorld _world = new(3);

    public LastBackupTests()
    {
        _world.Add(1, 2, 3);
        _world.Start().Run(10);
    }

    private ulong Now => (ulong)_world.World.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    [Fact]
    public void NewestRecordedBackup_IsKept_AlsoByTheNextDriver()
    {
        ulong newest = Now - 1_000;
        Assert.Equal(0UL, _world.World.Status().LastBackupUnixMs);

        Record(newest);
        Assert.Equal(newest, Record(newest - 1_000).Value!.LastBackupUnixMs);

        _world.Start(term: 4).Run(2);
        Assert.Equal(newest, _world.World.Status().LastBackupUnixMs);
        Assert.Equal(newest, _world.World.Driver.Numbers!.LastBackupUnixMs);
    }

    [Fact]
    public void TimeInTheFuture_CountsAsNow() => Assert.Equal(Now, Record(Now + 1_000_000).Value!.LastBackupUnixMs);

    [Fact]
    public void BackupOfAnotherCluster_IsRejected()
    {
        Assert.Contains("and this is cluster", Record(Now, clusterId: 999).Refusal, StringComparison.Ordinal);
        Assert.Equal(0UL, _world.World.Status().LastBackupUnixMs);
    }

    private Answer<RecordBackupResponse> Record(ulong unixMs, ulong? clusterId = null)
    {
        var request = new RecordBackupRequest
        {
            ClusterId = clusterId ?? _world.World.Status().ClusterId,
            UnixMs = unixMs,
        };
        return _world.Ask<RecordBackupResponse>((driver, done) => driver.Ask(request, done));
    }
}
