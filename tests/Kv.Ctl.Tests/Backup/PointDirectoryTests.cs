using Kv.Base;
using Kv.Ctl.Tests.Fakes;
using Kv.Engine.Files;
using Kv.Recovery;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Tests.Backup;

public sealed class PointDirectoryTests : IDisposable
{
    private static readonly DateTimeOffset Past = new(2025, 3, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly MadeUpSchedule _schedule = new();
    private readonly CtlRun _ctl = new();

    private PointDirectory Points => _schedule.Directory;

    public void Dispose() => _schedule.Dispose();

    [Fact]
    [Seeded]
    [Sweep]
    public async Task MonthsOfRuns_WithWrongClocksFailuresAndNewClusters_KeepTheNewestPointOfEachCluster()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        var newest = new Dictionary<ulong, (string Name, ulong Number)>();
        DateTimeOffset real = Past;
        TimeSpan error = TimeSpan.Zero;
        ulong cluster = 1;
        while (real < Past.AddDays(90))
        {
            real += random.Chance(0.8) ? TimeSpan.FromMinutes(15) : TimeSpan.FromHours(random.Next(100));
            if (random.Chance(0.08))
            {
                error = random.Chance(0.5) ? TimeSpan.Zero : TimeSpan.FromHours(random.Next(-1_000, 1_000));
            }

            cluster += random.Chance(0.015) ? 1UL : 0;
            var policy = new RetentionPolicy(Keep: 1 + random.Next(3), HasPoints: random.Chance(0.9));
            if (Run(random, cluster, real + error, policy) is { } taken)
            {
                newest[cluster] = taken;
            }

            foreach ((string name, ulong number) in newest.Values)
            {
                Assert.Equal(number, await _schedule.RestoreAsync(name));
            }

            Assert.All(
                BackupCatalog.Read(new ReadOnlyFileSystem(), Points.Folder),
                static entry => Assert.True(entry.Fault is null or "it is not finished", entry.Fault));
        }
    }

    [Fact]
    public void Base_IsTheNewestRealFullBackupOfTheCluster_ForADay()
    {
        string full = _schedule.Take(1, Past).Name;
        _schedule.Take(2, Past.AddHours(1));
        _schedule.Take(1, Past.AddDays(30));

        Assert.Equal(Points.PathOf(full), BaseChoice.Find(Points.ReadScheduled(), 1, Past.AddHours(2))?.Full.Folder);
        Assert.Null(BaseChoice.Find(Points.ReadScheduled(), 1, Past.AddDays(1)));
        Assert.Null(BaseChoice.Find(Points.ReadScheduled(), 3, Past.AddHours(2)));
    }

    [Fact]
    public async Task Prune_SaysWhyEachBackupStaysOrGoes_AndRemovesOnlyWithoutDryRun()
    {
        _schedule.Take(2, Past.AddDays(-9));
        _schedule.Take(1, Past.AddDays(-8), name: "monday");
        _schedule.Take(1, Past.AddDays(-1));
        _schedule.Take(1, Past);
        _schedule.Take(1, Past.AddYears(70));
        string before = _schedule.Names();

        CtlResult dry = await _ctl.RunAsync("backup", "prune", Points.Folder, "--keep", "1", "--dry-run");

        Assert.Equal(
            [
                "keep\tit is of another cluster", "keep\tthe schedule has not taken it",
                "remove\tit is not among the newest 1", "keep\tit is the newest", "keep\tit is dated in the future",
            ],
            dry.Output.Split('\n')[1..^1].Select(static line => line.Split('\t', 4)[3]));
        Assert.Contains("1 backup is dated in the future", dry.Error);
        Assert.Equal(before, _schedule.Names());
        (await _ctl.RunAsync("backup", "prune", Points.Folder)).FailedWith(ExitCode.Usage, "give --keep");
        await _ctl.RunAsync("backup", "prune", Points.Folder, "--keep", "1");
        Assert.Equal(before.Replace(" kv-20250228T120000Z", ""), _schedule.Names());
    }

    [Fact]
    public async Task RemoveCluster_NeedsConfirmation_AndASuccessor()
    {
        _schedule.Take(2, Past.AddDays(-1));
        string own = _schedule.Take(1, Past).Name;
        string[] prune = ["backup", "prune", Points.Folder, "--keep", "7", "--remove-cluster"];

        (await _ctl.RunAsync([.. prune, "2"])).FailedWith(ExitCode.Usage, "--yes");
        (await _ctl.RunAsync([.. prune, "1", "--yes"])).FailedWith(1, "has the newest backup");
        (await _ctl.RunAsync([.. prune, "3", "--yes"])).FailedWith(1, "no backup of cluster");
        await _ctl.RunAsync([.. prune, "2", "--yes"]);

        Assert.Equal(own, _schedule.Names());
    }

    [Fact]
    public async Task DifferentialThatCannotBeRead_StaysWithItsBase()
    {
        _schedule.Take(1, Past.AddDays(-9));
        string unreadable = _schedule.Take(1, Past.AddDays(-9).AddHours(1)).Name;
        _schedule.Take(1, Past.AddDays(-2));
        _schedule.Take(1, Past.AddDays(-1));
        _schedule.Take(1, Past);
        await File.WriteAllTextAsync(Path.Combine(Points.PathOf(unreadable), "manifest.json"), "{");

        await _ctl.RunAsync("backup", "prune", Points.Folder, "--keep", "1");

        Assert.Equal($"kv-20250220T120000Z kv-20250301T120000Z {unreadable}", _schedule.Names());
    }

    [Fact]
    public void BackupThatCannotBeRemoved_KeepsItsBase_AndNoOtherBackup()
    {
        string full = _schedule.Take(1, Past).Name;
        string stuck = _schedule.Take(1, Past.AddHours(1)).Name;
        _schedule.Take(1, Past.AddHours(2));
        _schedule.Take(1, Past.AddDays(2));
        Directory.CreateDirectory(Path.Combine(Points.PathOf(stuck), BackupFormat.UnfinishedName));

        RecoveryException failure = Assert.Throws<RecoveryException>(() => Points.Remove(Points.ReadPoints()));

        Assert.StartsWith($"cannot rename {Points.PathOf(stuck)}", failure.Message);
        Assert.Equal($"{full} {stuck}", _schedule.Names());
    }

    [Fact]
    public async Task Choice_PrefersARealDate_AndAsksAmongClusters()
    {
        string real = _schedule.Take(1, Past).Name;
        string future = _schedule.Take(1, Past.AddDays(30)).Name;
        string other = _schedule.Take(2, Past.AddHours(1)).Name;
        List<string> said = [];

        Assert.Equal(real, await ChooseAsync(Past.AddDays(1), clusterId: 1, answer: null));
        Assert.Contains(future, Assert.Single(said));
        Assert.Equal(future, await ChooseAsync(Past.AddDays(-1), clusterId: 1, answer: null));
        Assert.Equal(other, await ChooseAsync(Past.AddDays(1), clusterId: null, answer: 1));
        RecoveryException unanswered =
            await Assert.ThrowsAsync<RecoveryException>(() =>
        ChooseAsync(Past.AddDays(1), clusterId: null, answer: null));
        Assert.Contains(
            "0000000000000001 (2 points, the newest of 2025-03-01 12:00:00 UTC with 2 keys)", unanswered.Message);

        async Task<string> ChooseAsync(DateTimeOffset now, ulong? clusterId, int? answer)
        {
            PointCandidate[] points = BackupCatalog.PointsOf(
                BackupCatalog.Read(new ReadOnlyFileSystem(), Points.Folder), Points.Folder, said.Add);
            var choice = new PointChoice("here", now, said.Add, _ => answer);
            return Path.GetFileName((await choice.ChooseAsync(points, DateTimeOffset.MaxValue, clusterId)).Name);
        }
    }

    [Fact]
    public async Task Choice_AfterTheStoresClockWasAhead_IsTheLastBackup()
    {
        _schedule.Take(1, Past);
        _schedule.RegionLead = TimeSpan.FromDays(70 * 365);
        _schedule.Take(1, Past.AddHours(1));
        string last = _schedule.Take(1, Past.AddHours(2)).Name;
        var choice = new PointChoice("here", DateTimeOffset.UtcNow, Assert.Fail, _ => null);

        PointCandidate chosen = await choice.ChooseAsync(
            BackupCatalog.PointsOf(
                BackupCatalog.Read(new ReadOnlyFileSystem(), Points.Folder), Points.Folder, Assert.Fail),
            Past.AddHours(3), null);

        Assert.Equal(Points.PathOf(last), chosen.Name);
    }

    /// <summary>Returns the backup that the step has verified, if any.</summary>
    private (string Name, ulong Number)? Run(
        DeterministicRandom random, ulong cluster, DateTimeOffset now, RetentionPolicy policy)
    {
        Points.RemoveUnfinished();
        (string Name, ulong Number)? taken = null;
        switch (random.Next(20))
        {
            case 0:
                _schedule.Take(cluster, now, finishes: false);
                return null;
            case 1:
                _schedule.Take(cluster, now, name: $"manual-{random.NextUInt64()}");
                return null;
            case 2:
                // The run ends between its backup and its removals.
                return _schedule.Take(cluster, now);
            case 3 or 4:
                // Somebody only prunes.
                break;
            default:
                taken = _schedule.Take(cluster, now, mayBeDifferential: policy.HasPoints);
                break;
        }

        IReadOnlyList<StoredPoint> points = Points.ReadPoints();
        StoredPoint? newest =
            taken is null ? Retention.FindNewest(points, now) : points.Single(point => point.Name == taken.Value.Name);
        Points.Remove(Retention.Removed(Retention.Decide(points, newest, policy)));
        return taken;
    }
}
