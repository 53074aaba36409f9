using System.Diagnostics;
using System.Globalization;
using Google.Protobuf.Collections;
using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;

namespace Kv.Cluster.Tests.Backups;

/// <summary>How long much data takes, and that kvctl's memory does not grow with it.</summary>
public sealed class BackupSizeTests(ITestOutputHelper output) : IDisposable
{
    private const int ValueBytes = 1_000;
    private const int RegionMiB = 64;

    /// <summary>Rows whose keys begin with the same five bytes.</summary>
    private const int PrefixRows = 10_000;

    /// <summary>More than placement makes at a time.</summary>
    private const int RegionsMin = 70;

    private const long MemoryMiBMax = 600;

    private readonly string _folder = Directory.CreateTempSubdirectory("kvbackup-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Long]
    public Task RestoreAndBackup_OfManyRegions_KeepEveryRow() => RestoreAndBackUpAsync(mebi: 20);

    /// <summary>The data has to be far larger than the bound, or keeping all of it in memory would pass.</summary>
    [Fact]
    [Soak]
    public async Task RestoreAndBackup_OfMuchData_NeedLittleMemory() => Assert.InRange(
        await RestoreAndBackUpAsync(TestVariables.Number("KV_TEST_BACKUP_MB", 10_240)), 1, MemoryMiBMax);

    /// <summary>The data has to be far larger than the prefix, or reading all of the backup would pass.</summary>
    [Fact]
    [Soak]
    public async Task DeletedPrefix_ComesBackWithinTenSeconds_WhileAnotherIsWritten()
    {
        int mebi = TestVariables.Number("KV_TEST_BACKUP_MB", 5_120);
        string made = Path.Combine(_folder, "made");
        MakeBackup(made, mebi);
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 3, regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        await RunAsync(cluster, mebi, "restore", made);
        string prefix = $"0x{Convert.ToHexString(Key(region: 7, row: 0), 0, 5)}";
        (await Kvctl.RunAsync(cluster.Seeds, "delete-range", "--prefix", prefix, "--yes")).Succeeded();

        long begun = Stopwatch.GetTimestamp();
        Task<KvctlResult> restore =
            KvctlProcess.RunAsync(cluster.Seeds, "restore", made, "--prefix", prefix, "--missing", "-o", "json");
        int writes = 0;
        while (!restore.IsCompleted)
        {
            await client.PutAsync($"other/{writes++}", "1", TestContext.Current.CancellationToken);
        }

        TimeSpan took = Stopwatch.GetElapsedTime(begun);
        output.WriteLine($"10 MB came back in {took}, beside {writes} other writes");
        Assert.Contains($"\"add\": {PrefixRows}", (await restore).Succeeded().Output, StringComparison.Ordinal);
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(10));
        await RunAsync(cluster, mebi, "backup", Path.Combine(_folder, "copied"), "--rate", "0");
    }

    /// <summary>Returns kvctl's peak memory in MiB.</summary>
    private async Task<long> RestoreAndBackUpAsync(int mebi)
    {
        string made = Path.Combine(_folder, "made");
        string copied = Path.Combine(_folder, "copied");
        MakeBackup(made, mebi);
        await using TestCluster cluster = await TestCluster.StartAsync(stores: mebi > 1024 ? 1 : 3, regions: 1);

        long restorePeak = await RunAsync(cluster, mebi, "restore", made);
        BackupManifest expected = FinishedBackup.Open(new ReadOnlyFileSystem(), made).Manifest;
        Directory.Delete(made, recursive: true);
        long backupPeak = await RunAsync(cluster, mebi, "backup", copied, "--rate", "0");

        BackupManifest found = FinishedBackup.Open(new ReadOnlyFileSystem(), copied).Manifest;
        Assert.Equal((expected.RowCount, expected.Bytes), (found.RowCount, found.Bytes));
        return Math.Max(restorePeak, backupPeak);
    }

    /// <summary>Random values, so that nothing is gained by packing them.</summary>
    private static void MakeBackup(string folder, int mebi)
    {
        var manifest = new BackupManifest
        {
            Id = Guid.NewGuid(),
            ClusterId = 1,
            Time = DateTimeOffset.UtcNow,
            IsOneMoment = true,
            Settings = new MapField<string, string>(),
            Rules = new Rules(),
            Regions = [],
        };
        using var writer = BackupWriter.Begin(new PosixFileSystem(), folder, manifest);
        int regions = Math.Max(RegionsMin, mebi / RegionMiB);
        var random = new DeterministicRandom(TestVariables.Seed());
        var finished = new List<BackupRegion>();
        for (int region = 0; region < regions; region++)
        {
            using RegionFileWriter file = writer.Open(new BackupRegion
            {
                Number = region,
                Start = region == 0 ? [] : Key(region, 0),
                End = region == regions - 1 ? [] : Key(region + 1, 0),
                Revision = 1,
                Time = manifest.Time,
            });
            for (int row = 0; row < mebi * 1_048_576L / regions / (ValueBytes + 9); row++)
            {
                byte[] value = new byte[ValueBytes];
                random.Fill(value);
                file.Add(new KvViewRow { Key = Key(region, row), Value = value, Revision = 1 });
            }

            finished.Add(file.Finish());
        }

        writer.Finish(manifest with { Regions = finished });
    }

    private static byte[] Key(int region, int row) =>
    [
        .. BitConverter.GetBytes(region).Reverse(), (byte)(row / PrefixRows), .. BitConverter.GetBytes(row).Reverse(),
    ];

    private async Task<long> RunAsync(TestCluster cluster, int mebi, params string[] args)
    {
        long begun = Stopwatch.GetTimestamp();
        using Process process = KvctlProcess.Start(cluster.Seeds, args);
        Task<string> error = process.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        long peak = 0;
        while (!process.WaitForExit(TimeSpan.FromMilliseconds(100)))
        {
            process.Refresh();
            try
            {
                peak = Math.Max(peak, process.PeakWorkingSet64);
            }
            catch (InvalidOperationException)
            {
                // It has exited since the wait.
            }
        }

        double seconds = Stopwatch.GetElapsedTime(begun).TotalSeconds;
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{args[0]} of {mebi} MiB: {seconds:0.0} s, {mebi / seconds:0.0} MiB/s, kvctl had {peak / 1_048_576} MiB"));
        output.WriteLine(await error);
        Assert.True(process.ExitCode == 0, await error);
        return peak / 1_048_576;
    }
}
