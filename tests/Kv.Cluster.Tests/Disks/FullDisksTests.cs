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

    [Fact]
    public async Task F7_ThreeVolumesFilledByImport_ReadsGoOn_WritesAreRefusedByName_AndGoOnWithRoom()
    {
        await using SmallDisks disks = await SmallDisks.StartAsync(VolumeMebi, VolumeMebi, VolumeMebi);
        TestCluster cluster = disks.Cluster;
        await using KvClient client = await cluster.ConnectAsync();
        using var stop = new CancellationTokenSource();
        Task<(long Reads, long Longest)> reads = ReadAsync(client, stop.Token);
        string file = Path.Combine(cluster.Cluster.Folder, "rows.jsonl");
        ImportRows.Write(file, first: 0, Rows);

        int acknowledged = await FillAsync(disks, file);
        (int count, int unbroken) = await ImportRows.CountAsync(client, 0, Rows);
        output.WriteLine($"{acknowledged} rows acknowledged, {count} there, the first {unbroken} without a gap");
        Assert.True(count >= acknowledged);
        Assert.True(acknowledged > 3_000, "hardly anything fits");

        // Deleting makes room, and is taken by full stores.
        (await Kvctl.RunAsync(cluster.Seeds, "delete-range", "--all", "--yes")).Succeeded();
        output.WriteLine($"after the delete: {await SmallDisks.UntilWrittenAsync(client, WithRoom)}");

        await FillAsync(disks, file);
        foreach (Tmpfs volume in disks.Volumes)
        {
            await volume.ResizeAsync(3 * VolumeMebi);
        }

        output.WriteLine($"after the volumes grew: {await SmallDisks.UntilWrittenAsync(client, WithRoom)}");

        // Somebody else takes everything that is left, to the last byte.
        FileStream[] foreign = [.. disks.Volumes.Select(static volume => volume.Fill("foreign"))];
        await Waiting.UntilAsync(() => IsRefusedAsync(client), WithRoom, "writes are refused");
        await Task.Delay(3_000, TestContext.Current.CancellationToken);
        disks.RequireAllRun();
        foreach (FileStream one in foreign)
        {
            one.SetLength(0);
            await one.DisposeAsync();
        }

        output.WriteLine($"after a foreign file went: {await SmallDisks.UntilWrittenAsync(client, WithRoom)}");
        disks.RequireAllRun();
        await stop.CancelAsync();
        (long done, long longest) = await reads;
        output.WriteLine($"{done} reads, the longest {longest} ms");
        Assert.True(done > 1_000);
    }

    /// <summary>The other two take all writes; the full one lags, starts again as it is, and catches up.</summary>
    [Fact]
    public async Task F7_OneVolumeIsFull_WritersGoOn_AndItsStoreStartsAgain()
    {
        await using SmallDisks disks = await SmallDisks.StartAsync(VolumeMebi, RoomyMebi, RoomyMebi);
        TestCluster cluster = disks.Cluster;
        await using KvClient client = await cluster.ConnectAsync();
        string file = Path.Combine(cluster.Cluster.Folder, "rows.jsonl");
        ImportRows.Write(file, first: 0, Rows);
        long start = Environment.TickCount64;
        KvctlResult import = await Kvctl.RunAsync(cluster.Seeds, "import", file);
        var importTime = TimeSpan.FromMilliseconds(Environment.TickCount64 - start);
        output.WriteLine($"{import.Error}; {disks.FreeBytes(0) >> 20} MiB free on store 1");
        import.Succeeded();
        disks.RequireAllRun();
        await Waiting.UntilAsync(() => HasTroubleAsync(cluster, "full"), WithRoom, "store list calls the store full");

        // Somebody takes what is left, and then it has to start.
        FileStream foreign = disks.Volumes[0].Fill("foreign");
        await Task.Delay(2_000, TestContext.Current.CancellationToken);
        disks.RequireAllRun();
        await cluster.KillAsync(0);
        cluster.Start(0);
        await cluster.WaitReadyAsync();
        await client.PutAsync("after"u8.ToArray(), "x"u8.ToArray(), CancellationToken.None);

        foreign.SetLength(0);
        await foreign.DisposeAsync();
        await disks.Volumes[0].ResizeAsync(RoomyMebi);
        await Waiting.UntilAsync(
            async () => !await HasTroubleAsync(cluster, "full"), WithRoom, "the store has room again");

        // It has to take in most of the import, which is as much work as it was for the others.
        await WaitUntil.TrueAsync(
            () => WhatLagsAsync(cluster),
            more: () => string.Join('\n', cluster.Stores.SelectMany(static store => store.LogLines(4 * 1024))),
            longer: importTime);
        (int count, _) = await ImportRows.CountAsync(client, 0, Rows);
        Assert.Equal(Rows, count);
        disks.RequireAllRun();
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

    private static async Task<bool> IsRefusedAsync(KvClient client)
    {
        try
        {
            await client.PutAsync("probe"u8.ToArray(), "x"u8.ToArray(), CancellationToken.None);
            return false;
        }
        catch (KvDiskFullException)
        {
            return true;
        }
    }

    /// <summary>Reads all the time; whatever a read throws fails the test.</summary>
    private static async Task<(long Reads, long Longest)> ReadAsync(KvClient client, CancellationToken stop)
    {
        long reads = 0;
        long longest = 0;
        while (!stop.IsCancellationRequested)
        {
            long start = Environment.TickCount64;
            await client.GetTextAsync(ImportRows.KeyOf((int)(reads % 1_000)), null, CancellationToken.None);
            longest = Math.Max(longest, Environment.TickCount64 - start);
            reads++;
            await Task.Delay(2, CancellationToken.None);
        }

        return (reads, longest);
    }

    [GeneratedRegex(@"after (\d+) acknowledged lines")]
    private static partial Regex AcknowledgedLines();
}
