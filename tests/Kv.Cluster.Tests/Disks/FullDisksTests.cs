using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Kv.Client;
using Kv.Cluster.Tests.Faults;

namespace Kv.Cluster.Tests.Disks;

/// <summary>Stores on volumes that fill up, in real processes: no store ends, and all go on with room.</summary>
public sealed partial class FullDisksTests(ITestOutputHelper output)
{
    private const int VolumeMebi = 160;
    private const int RoomyMebi = 1_200;
    private const int Rows = 45_000;
    private const int ExitFailure = 1;

    private static readonly TimeSpan WithRoom = TimeSpan.FromSeconds(10);

    /// <summary>How long the cluster took to react to each change of the free space.</summary>
    private readonly List<TimeSpan> _reactions = [];

    private long _reads;

    [Fact]
    [Soak]
    public async Task FreeSpaceChanges_TheClusterReactsWithinTenSeconds()
    {
        await F7_ThreeVolumesFilledByImport_ReadsGoOn_WritesAreRefusedByName_AndGoOnWithRoom();
        await F7_OneVolumeIsFull_WritersGoOn_AndItsStoreStartsAgain();

        Assert.All(_reactions, static took => Assert.InRange(took, TimeSpan.Zero, WithRoom));
    }

    [Fact]
    [Long]
    public async Task F7_ThreeVolumesFilledByImport_ReadsGoOn_WritesAreRefusedByName_AndGoOnWithRoom()
    {
        await using SmallDisks disks = await SmallDisks.StartAsync(VolumeMebi, VolumeMebi, VolumeMebi);
        TestCluster cluster = disks.Cluster;
        await using KvClient client = await cluster.ConnectAsync();
        using var stop = new CancellationTokenSource();
        Task<long> reads = ReadAsync(client, stop.Token);
        string file = Path.Combine(cluster.Cluster.Folder, "rows.jsonl");
        ImportRows.Write(file, first: 0, Rows);

        int acknowledged = await FillAsync(disks, file);
        (int count, int unbroken) = await ImportRows.CountAsync(client, 0, Rows);
        output.WriteLine($"{acknowledged} rows acknowledged, {count} there, the first {unbroken} without a gap");
        Assert.True(count >= acknowledged);
        Assert.True(acknowledged > 3_000, "hardly anything fits");

        // A backup takes longer than the stores need to notice that their disks are full.
        string backup = Path.Combine(cluster.Cluster.Folder, "backup");
        (await Kvctl.RunAsync(cluster.Seeds, "backup", backup)).Succeeded();
        (await Kvctl.RunAsync(cluster.Seeds, "backup", "verify", backup, "--record")).Succeeded();
        Assert.InRange(Backups.BackupLab.Open(backup).Manifest.RowCount, count, Rows + 1);

        // Deleting makes room, and is taken by full stores.
        (await Kvctl.RunAsync(cluster.Seeds, "delete-range", "--all", "--yes")).Succeeded();
        await ReactsAsync("writes resume after the delete", async () => !await IsRefusedAsync(client));

        await FillAsync(disks, file);
        foreach (Tmpfs volume in disks.Volumes)
        {
            await volume.ResizeAsync(3 * VolumeMebi);
        }

        await ReactsAsync("writes resume after the volumes grew", async () => !await IsRefusedAsync(client));

        // A repair would free space afterwards, and an engine write that finds none stops its store.
        await Wait.UntilAsync(async () => await WhatLagsAsync(cluster) ?? await WhatStillWritesAsync(disks));

        // Somebody else takes everything that is left, to the last byte.
        FileStream[] foreign = [.. Enumerable.Range(0, disks.Volumes.Count).Select(disks.TakeFreeSpace)];
        await ReactsAsync("writes are rejected", () => IsRefusedAsync(client));
        long readsBefore = Interlocked.Read(ref _reads);
        await Wait.UntilAsync(() => Interlocked.Read(ref _reads) > readsBefore + 100 || reads.IsCompleted);
        await Task.Delay(3_000, TestContext.Current.CancellationToken);
        disks.RequireAllRun();
        foreach (FileStream one in foreign)
        {
            one.SetLength(0);
            await one.DisposeAsync();
        }

        await ReactsAsync("writes resume after a foreign file went", async () => !await IsRefusedAsync(client));
        disks.RequireAllRun();
        await stop.CancelAsync();
        output.WriteLine($"the longest read took {await reads} ms, of {_reads}");
    }

    /// <summary>The other two take all writes; the full one lags, starts again as it is, and catches up.</summary>
    [Fact]
    [Long]
    public async Task F7_OneVolumeIsFull_WritersGoOn_AndItsStoreStartsAgain()
    {
        await using SmallDisks disks = await SmallDisks.StartAsync(VolumeMebi, RoomyMebi, RoomyMebi);
        TestCluster cluster = disks.Cluster;
        await using KvClient client = await cluster.ConnectAsync();
        string file = Path.Combine(cluster.Cluster.Folder, "rows.jsonl");
        ImportRows.Write(file, first: 0, Rows);
        KvctlResult import = await Kvctl.RunAsync(cluster.Seeds, "import", file);
        output.WriteLine($"{import.Error}; {disks.FreeBytes(0) >> 20} MiB free on store 1");
        import.Succeeded();
        disks.RequireAllRun();
        await ReactsAsync("store list calls the store full", () => HasTroubleAsync(cluster, "full"));

        // A compaction that finds no space stops its store.
        await Wait.UntilAsync(() => WhatStillWritesAsync(disks));

        // Somebody takes what is left, and then it has to start.
        FileStream foreign = disks.TakeFreeSpace(0);
        await Task.Delay(2_000, TestContext.Current.CancellationToken);
        disks.RequireAllRun();
        await cluster.KillAsync(0);
        cluster.Start(0);
        await cluster.WaitReadyAsync();
        disks.RequireAllRun();
        await client.PutAsync("after"u8.ToArray(), "x"u8.ToArray(), CancellationToken.None);

        foreign.SetLength(0);
        await foreign.DisposeAsync();
        await disks.Volumes[0].ResizeAsync(RoomyMebi);
        await ReactsAsync("the store has room again", async () => !await HasTroubleAsync(cluster, "full"));

        await Wait.UntilAsync(() => WhatLagsAsync(cluster));
        (int count, _) = await ImportRows.CountAsync(client, 0, Rows);
        Assert.Equal(Rows, count);
        disks.RequireAllRun();
    }

    private async Task ReactsAsync(string what, Func<Task<bool>> hasHappened)
    {
        long start = Environment.TickCount64;
        await Wait.UntilAsync(async () => await hasHappened() ? null : $"not yet: {what}");
        _reactions.Add(TimeSpan.FromMilliseconds(Environment.TickCount64 - start));
        output.WriteLine($"{what}: {_reactions[^1]}");
    }

    private static async Task<bool> HasTroubleAsync(TestCluster cluster, string trouble)
    {
        KvctlResult list = (await Kvctl.RunAsync(cluster.Seeds, "store", "list", "-o", "json")).Succeeded();
        using JsonDocument answer = JsonDocument.Parse(list.Output);
        return answer.RootElement.EnumerateArray().Any(store =>
            store.GetProperty("troubles").EnumerateArray().Any(one => one.GetString() == trouble));
    }

    /// <summary>Null when all peers of each region stand at the same index, as its leader knows them.</summary>
    private static async Task<string?> WhatLagsAsync(TestCluster cluster)
    {
        KvctlResult list = (await Kvctl.RunAsync(cluster.Seeds, "region", "list", "-o", "json")).Succeeded();
        using JsonDocument answer = JsonDocument.Parse(list.Output);
        foreach (JsonElement region in answer.RootElement.EnumerateArray())
        {
            string id = region.GetProperty("id").ToString();
            KvctlResult shown = await Kvctl.RunAsync(cluster.Seeds, "region", "show", id, "-o", "json");
            if (shown.ExitCode != 0)
            {
                return shown.Error;
            }

            using JsonDocument one = JsonDocument.Parse(shown.Output);
            string[] matches = [.. one.RootElement.GetProperty("peers").EnumerateArray()
                .Select(static peer => peer.GetProperty("match").ToString())];
            if (matches.Distinct().Count() != 1)
            {
                return shown.Output.ReplaceLineEndings("").Replace("  ", "", StringComparison.Ordinal);
            }
        }

        return null;
    }

    private static async Task<string?> WhatStillWritesAsync(SmallDisks disks)
    {
        long[] FreeMebi() => [.. Enumerable.Range(0, disks.Volumes.Count).Select(i => disks.FreeBytes(i) >> 20)];
        long[] before = FreeMebi();
        await Task.Delay(3_000, TestContext.Current.CancellationToken);
        return before.SequenceEqual(FreeMebi()) ? null : "the free space still changes";
    }

    /// <summary>Imports until the disks are full; how many rows were acknowledged.</summary>
    private async Task<int> FillAsync(SmallDisks disks, string file)
    {
        long start = Environment.TickCount64;
        KvctlResult import = await Kvctl.RunAsync(disks.Cluster.Seeds, "import", file);
        output.WriteLine($"{Environment.TickCount64 - start} ms, exit code {import.ExitCode}: {import.Error}");
        for (int i = 0; i < disks.Volumes.Count; i++)
        {
            output.WriteLine($"store {i + 1}: {disks.FreeBytes(i) >> 20} MiB free");
        }

        disks.RequireAllRun();
        Assert.Equal(ExitFailure, import.ExitCode);
        Assert.Contains("disk full on store", import.Error, StringComparison.Ordinal);
        return int.Parse(AcknowledgedLines().Match(import.Error).Groups[1].ValueSpan, CultureInfo.InvariantCulture);
    }

    /// <summary>Whether a write is rejected because the disks are full. Any other error fails the test.</summary>
    private static async Task<bool> IsRefusedAsync(KvClient client)
    {
        Exception? error = await Record.ExceptionAsync(async () => await client.PutAsync("probe", "x"));
        Assert.True(error is null or KvDiskFullException, $"{error}");
        return error is not null;
    }

    /// <summary>Reads all the time; any error fails the test. Returns the longest read in milliseconds.</summary>
    private async Task<long> ReadAsync(KvClient client, CancellationToken stop)
    {
        long longest = 0;
        while (!stop.IsCancellationRequested)
        {
            long start = Environment.TickCount64;
            await client.GetTextAsync(ImportRows.KeyOf((int)(_reads % 1_000)), null, CancellationToken.None);
            longest = Math.Max(longest, Environment.TickCount64 - start);
            Interlocked.Increment(ref _reads);
            await Task.Delay(2, CancellationToken.None);
        }

        return longest;
    }

    [GeneratedRegex(@"after (\d+) acknowledged lines")]
    private static partial Regex AcknowledgedLines();
}
