using System.Text.RegularExpressions;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Queues;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;

namespace Kv.Cluster.Tests.Files;

/// <summary>Data folders of earlier versions open, whole.</summary>
public sealed partial class DataFormatTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    /// <summary>
    /// A playground of three stores with regions that were split and merged, a sequence, deletes and a label; two
    /// stores were ended by <c>kill -9</c>, one was stopped.
    /// </summary>
    [Theory]
    [InlineData("data-format-1.tar.gz", 100)]
    [InlineData("data-format-2.tar.gz", 100)]
    [InlineData("data-format-3.tar.gz", 100)]
    [InlineData("data-0.2.0.tar.gz", 105, "--sequences")]
    [Sweep]
    public Task AnEarlierFormatOpensWithEveryKeyAndSequence(string fixture, int nextOrder, params string[] flags) =>
        OpenAsync(fixture, nextOrder, flags, static _ => Task.CompletedTask);

    /// <summary>Format 3 with what protocol 7 adds: delete notes, kept changes and an access policy.</summary>
    [Long]
    [Fact]
    public Task DataOfProtocol7_OpensWithEveryKeyAndSequence() =>
        AnEarlierFormatOpensWithEveryKeyAndSequence("data-protocol-7.tar.gz", 100);

    /// <summary>Format 3 with what protocol 8 adds: blob files.</summary>
    [Long]
    [Fact]
    public Task DataOfProtocol8_OpensWithEveryKeyAndSequence() =>
        AnEarlierFormatOpensWithEveryKeyAndSequence("data-protocol-8.tar.gz", 100);

    /// <summary>With watched regions, transactions with an idempotency key, users and roles.</summary>
    [Long]
    [Fact]
    public Task DataOfRelease030_OpensWithEveryKeyAndSequence() =>
        AnEarlierFormatOpensWithEveryKeyAndSequence("data-0.3.0.tar.gz", 105, "--sequences");

    /// <summary>With blob files, tuple keys and a recorded backup. All three stores were killed.</summary>
    [Long]
    [Fact]
    public Task DataOfRelease040_OpensWithEveryKeyAndSequence() =>
        AnEarlierFormatOpensWithEveryKeyAndSequence("data-0.4.0.tar.gz", 105, "--sequences");

    /// <summary>A full and a differential backup, and a range that was saved before its delete.</summary>
    [Long]
    [Fact]
    public async Task BackupsOfRelease040_RestoreWithEveryKeyAndSequence()
    {
        await ExtractAsync("data-0.4.0.tar.gz");
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);

        (await Kvctl.RunAsync(cluster.Seeds, "restore", _folder["backups"], "--at", "latest")).Succeeded();
        await CheckRestoredRowsAsync(cluster.Seeds);

        (await Kvctl.RunAsync(cluster.Seeds, "restore", _folder["saved"], "--missing")).Succeeded();
        string saved = (await Kvctl.RunAsync(cluster.Seeds, "scan", "--prefix", "order/009")).Succeeded().Output;
        Assert.Equal(100, saved.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
    }

    /// <summary>With transactions over three regions. All three stores were killed.</summary>
    [Long]
    [Fact]
    public Task DataOfRelease050_OpensWithEveryKeyAndSequence() =>
        AnEarlierFormatOpensWithEveryKeyAndSequence("data-0.5.0.tar.gz", 105, "--sequences");

    /// <summary>A full and a differential backup of <c>kvctl backup rotate --points</c>.</summary>
    [Long]
    [Fact]
    public async Task PointsOfRelease050_RestoreWithEveryKeyAndSequence()
    {
        await ExtractAsync("data-0.5.0.tar.gz");
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);

        (await Kvctl.RunAsync(cluster.Seeds, "restore", _folder["points"], "--at", "latest")).Succeeded();

        await CheckRestoredRowsAsync(cluster.Seeds);
    }

    /// <summary>A killed standby in which eight delayed steps wait, with a range delete and a value of 1 MiB.</summary>
    [Long]
    [Fact]
    public async Task StandbyOfRelease050_IsPromotedWithEveryWaitingStep()
    {
        await ExtractAsync("data-0.5.0.tar.gz");
        LocalStoreAddresses addresses = KvServerRun.FreeAddresses();
        await using KvServerRun store = KvServerRun.Start(KvServerRun.Arguments(_folder["standby"], addresses));
        string[] seeds = [addresses.Client];
        await Wait.UntilAsync(async () =>
            await Kvctl.RunAsync(seeds, "cluster", "status") is { ExitCode: not 0 } failed ? failed.Error : null);

        (await Kvctl.RunAsync(seeds, "standby", "promote", "--yes")).Succeeded();

        await CheckRestoredRowsAsync(seeds, "standby-expected.jsonl");
    }

    /// <summary>Killed stores in maintenance, with trimmed ranges, a queue, and times in tuple keys.</summary>
    [Long]
    [Fact]
    public Task DataOfRelease060_OpensWithEveryKeyAndJob_AndStaysReadOnly() =>
        OpenAsync("data-0.6.0.tar.gz", 106, ["--sequences"], static async seeds =>
        {
            await using KvClient client = NewClient(seeds);
            foreach (byte[] key in await KeyOfEachRegionAsync(client))
            {
                await Assert.ThrowsAsync<KvReadOnlyException>(async () => await client.DeleteAsync(key, Token));
            }

            (await Kvctl.RunAsync(seeds, "cluster", "read-only", "off")).Succeeded();
            await CheckQueueTimesAndWritesAsync(client);
        });

    [Long]
    [Fact]
    public async Task BackupOfRelease060_RestoresWithEveryKeyAndJob_AndIsWritable()
    {
        await ExtractAsync("data-0.6.0.tar.gz");
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);

        (await Kvctl.RunAsync(cluster.Seeds, "restore", _folder["backup"])).Succeeded();

        await CheckRestoredRowsAsync(cluster.Seeds);
        await using KvClient client = NewClient(cluster.Seeds);
        await CheckQueueTimesAndWritesAsync(client);
    }

    /// <summary>Two killed stores: a primary in maintenance, and its read-only standby with waiting steps.</summary>
    [Long]
    [Fact]
    public async Task PairOfProtocol10_KeepsItsWriteModes_AndSwitchesOver()
    {
        await ExtractAsync("pair-protocol-10.tar.gz");
        (LocalStoreAddresses first, LocalStoreAddresses second) =
            (KvServerRun.FreeAddresses(), KvServerRun.FreeAddresses());
        await using KvServerRun primary = KvServerRun.Start(KvServerRun.Arguments(_folder["primary"], first));
        await using KvServerRun standby = KvServerRun.Start(KvServerRun.Arguments(_folder["standby"], second));
        foreach ((string seed, string reason) in new[] { (first.Client, "maintenance"), (second.Client, "standby") })
        {
            await Wait.UntilAsync(async () =>
                await Kvctl.RunAsync([seed], "scan", "--any-site") is { ExitCode: not 0 } failed ? failed.Error : null);
            (await Kvctl.RunAsync([seed], "put", "a", "1")).FailedWith(1, "read-only", reason);
        }

        (await Kvctl.RunAsync([second.Client], "standby", "promote", "--primary", first.Client, "--yes")).Succeeded();

        await CheckRestoredRowsAsync([second.Client]);
    }

    /// <summary>
    /// Three killed stores: a former primary, its successor with commands that need a primary in its log, and that
    /// one's standby.
    /// </summary>
    [Long]
    [Fact]
    public async Task PairOfProtocol11_KeepsItsKeys_TheTimeOfItsPromotion_AndItsPairings()
    {
        const ulong PromotedAt = 1799168677435881;
        await ExtractAsync("pair-protocol-11.tar.gz");
        LocalStoreAddresses[] sites = [.. Enumerable.Range(0, 3).Select(_ => KvServerRun.FreeAddresses())];
        await using KvServerRun former = KvServerRun.Start(KvServerRun.Arguments(_folder["former"], sites[0]));
        await using KvServerRun primary = KvServerRun.Start(KvServerRun.Arguments(_folder["primary"], sites[1]));
        await using KvServerRun standby = KvServerRun.Start(KvServerRun.Arguments(_folder["standby"], sites[2]));
        foreach (LocalStoreAddresses site in sites)
        {
            await Wait.UntilAsync(async () =>
                await Kvctl.RunAsync([site.Client], "scan", "--any-site") is { ExitCode: not 0 } no ? no.Error : null);
        }

        await CheckRestoredRowsAsync([sites[1].Client]);
        (await Kvctl.RunAsync([sites[0].Client], "scan")).FailedWith(1, "switchover");
        using var channel = Rpc.Client.GrpcChannel.To(sites[1].Client, new Rpc.Client.GrpcChannelOptions());
        var early = new WriteIdentity { Session = Protocol.Commands.IdempotencyKeys.Session, Sequence = 1, Stamp = 1 };
        WriteResponse rejected = await channel.CallUnaryAsync(
            Races.Connections.Method<PutRequest, WriteResponse>("Kv", "Put"),
            new PutRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("x"), Identity = early }, null, Token);
        Assert.Equal(PromotedAt, rejected.RegionError.StampTooOld.Floor);
        await using var promoted = new KvAdmin([sites[1].Client], TimeSpan.FromMinutes(1));
        await using var following = new KvAdmin([sites[2].Client], TimeSpan.FromMinutes(1));
        Assert.NotEqual(0UL, (await promoted.PairAsync(new PairRequest(), Token)).Pairing.DemotedEpoch);
        Assert.Single((await following.PairAsync(new PairRequest(), Token)).Pairing.Access.Addresses);
    }

    /// <summary>A killed store with two storage quotas, of which one is reached.</summary>
    [Long]
    [Fact]
    public async Task StoreWithQuotas_KeepsThem_AndRejectsWritesAgain()
    {
        await ExtractAsync("quotas.tar.gz");
        LocalStoreAddresses addresses = KvServerRun.FreeAddresses();
        await using KvServerRun store = KvServerRun.Start(KvServerRun.Arguments(_folder["store"], addresses));
        string[] seeds = [addresses.Client];

        await Wait.UntilAsync(async () => (await Kvctl.RunAsync(seeds, "quota", "list")).Output is var quotas
            && quotas.StartsWith("logs/\t11\t10\t") && quotas.Contains("\nshop/\t0\t1073741824\t") ? null : quotas);

        await Wait.UntilAsync(async () =>
            (await Kvctl.RunAsync(seeds, "put", "logs/2", "b")).Error.Contains("quota reached") ? null : "accepted");
    }

    /// <summary>A standby after an emergency promotion, which has yet to demote its primary, and its backup.</summary>
    [Long]
    [Fact]
    public async Task PromotedStandby_KeepsItsGrantAndItsTerm()
    {
        const ulong Primary = 0x6c12439c30bdb889;
        await ExtractAsync("pair.tar.gz");
        LocalStoreAddresses addresses = KvServerRun.FreeAddresses();
        await using KvServerRun store = KvServerRun.Start(KvServerRun.Arguments(_folder["store"], addresses));
        await using var admin = new KvAdmin([addresses.Client], TimeSpan.FromMinutes(1));

        Pairing pairing = (await admin.PairAsync(new PairRequest(), Token)).Pairing;
        BackupManifest manifest = Backups.BackupLab.Open(_folder["backup"]).Manifest;

        Assert.Equal(
            (Primary, true, Demotion.OnReturn), (pairing.PrimaryClusterId, pairing.IsGranted, pairing.Demotion));
        Assert.Equal((1799072913UL, Primary), (manifest.Term, manifest.Partners.Single()));
    }

    /// <summary>Backup format 1: seven regions with sequences, binary values, and keys that expire in 2046.</summary>
    [Theory]
    [InlineData("data-0.2.0.tar.gz")]
    public async Task BackupOfAnEarlierRelease_RestoresWithEveryKeyAndSequence(string fixture)
    {
        await ExtractAsync(fixture);
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);

        (await Kvctl.RunAsync(cluster.Seeds, "restore", _folder["backup"])).Succeeded();

        await CheckRestoredRowsAsync(cluster.Seeds);
    }

    [Long]
    [Fact]
    public Task BackupOfRelease030_RestoresWithEveryKeyAndSequence() =>
        BackupOfAnEarlierRelease_RestoresWithEveryKeyAndSequence("data-0.3.0.tar.gz");

    /// <summary>A differential whose base has other regions, and a range that was saved before its delete.</summary>
    [Long]
    [Fact]
    public async Task BackupFormat2_RestoresWithEveryKeyAndSequence_AndRelease030RejectsIt()
    {
        await ExtractAsync("backup-format-2.tar.gz");
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        string oldKvctl = Releases.Release.Program("0.3.0", "kvctl");
        foreach (string backup in (string[])["points/differential", "saved"])
        {
            (await KvctlProcess.RunAsync(oldKvctl, cluster.Seeds, [], ["restore", _folder[backup]]))
                .FailedWith(1, "has format 2", "newer kvctl");
        }

        (await Kvctl.RunAsync(cluster.Seeds, "restore", _folder["points"], "--at", "latest")).Succeeded();
        (await Kvctl.RunAsync(cluster.Seeds, "delete-range", "--prefix", "order/1", "--yes")).Succeeded();
        (await Kvctl.RunAsync(cluster.Seeds, "restore", _folder["saved"])).Succeeded();

        await CheckRestoredRowsAsync(cluster.Seeds);
    }

    private async Task OpenAsync(
        string fixture, int nextOrder, string[] flags, Func<IReadOnlyList<string>, Task> checkMore)
    {
        await ExtractAsync(fixture);
        string data = _folder["pg"];
        string expected = await File.ReadAllTextAsync(_folder["expected.jsonl"], Token);

        // Its ports may be in use here: all stores move at once, and find each other by --join.
        string layoutPath = Path.Combine(data, "cluster.json");
        LocalClusterLayout layout = LocalClusterFile.Load(layoutPath)!;
        layout = layout with { Stores = [.. layout.Stores.Select(static _ => KvServerRun.FreeAddresses())] };
        LocalClusterFile.Save(layoutPath, layout);
        string peers = string.Join(',', layout.Stores.Select(static store => store.Peer));
        using LocalCluster cluster = LocalCluster.Open(
            data, null, Programs.KvServer, ["--join", peers, "--set", "cluster.founding=auto"]).OwnedByTest();
        try
        {
            cluster.Start();
            await cluster.WaitReadyAsync(Timeout.InfiniteTimeSpan, Token);

            string exported = (await Kvctl.RunAsync(cluster.Seeds, ["export", "-", .. flags])).Succeeded().Output;
            Assert.True(expected == exported, $"{exported.Length} characters were exported, not {expected.Length}");
            Assert.Equal(
                $"next\t{nextOrder}\n",
                (await Kvctl.RunAsync(cluster.Seeds, "sequence", "get", "orders")).Succeeded().Output);
            if (File.Exists(_folder["policy.json"]))
            {
                await CheckPolicyAndCursorAsync(cluster.Seeds);
            }

            if (Directory.Exists(_folder["backup"]))
            {
                await CheckBackupServesAsBaseAsync(cluster.Seeds);
            }

            await checkMore(cluster.Seeds);
            Assert.Empty(await cluster.StopAsync(Timeout.InfiniteTimeSpan));
        }
        finally
        {
            await cluster.KillAndKeepLogsAsync();
        }

        foreach (LocalStoreProcess store in cluster.Stores)
        {
            (await Kvctl.RunAsync([], "debug", "verify", Path.Combine(data, store.Name))).Succeeded();
        }
    }

    private static KvClient NewClient(IReadOnlyList<string> seeds) =>
        new(new KvClientOptions { Seeds = seeds, OperationTimeout = TimeSpan.FromMinutes(2) });

    private static async Task<IEnumerable<byte[]>> KeyOfEachRegionAsync(KvClient client) =>
        (await client.RegionsAsync(cancellationToken: Token)).Select(region => (byte[])[.. region.StartKey.Span, 0]);

    private static async Task CheckQueueTimesAndWritesAsync(KvClient client)
    {
        var queue = new KvQueue(client, "mail");
        KvQueueStatus status = await queue.GetStatusAsync(Token);

        // Five of the jobs are delayed until December 2036.
        Assert.InRange(status.Delayed, DateTimeOffset.UtcNow.Year < 2036 ? 5 : 0, 5);
        Assert.Equal(17, status.Ready + status.Delayed);
        Assert.Equal(3, await queue.ReadDeadLettersAsync(Token).CountAsync(Token));

        byte[] reading = KvTuple.Pack("reading", 7, new DateTimeOffset(1969, 7, 20, 20, 17, 40, TimeSpan.Zero));
        Assert.Equal("1969-07-20T20:17:40+00:00"u8.ToArray(), await client.GetAsync(reading, null, Token));
        foreach (byte[] key in await KeyOfEachRegionAsync(client))
        {
            await client.DeleteAsync(key, Token);
        }
    }

    private async Task CheckRestoredRowsAsync(IReadOnlyList<string> seeds, string expectedFile = "expected.jsonl")
    {
        string[] expected = await File.ReadAllLinesAsync(_folder[expectedFile], Token);
        string[] restored = (await Kvctl.RunAsync(seeds, "export", "-", "--sequences")).Succeeded().Output
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(expected.Select(WithoutTimeOfDay), restored.Select(WithoutTimeOfDay));
    }

    private async Task CheckBackupServesAsBaseAsync(IReadOnlyList<string> seeds)
    {
        (await Kvctl.RunAsync(seeds, "backup", _folder["differential"], "--base", _folder["backup"])).Succeeded();
        (await Kvctl.RunAsync(seeds, "backup", _folder["full"])).Succeeded();
        Assert.Equal(
            await Backups.BackupLab.RowsOfAsync(_folder["full"]),
            await Backups.BackupLab.RowsOfAsync(_folder["differential"]));
    }

    private async Task CheckPolicyAndCursorAsync(IReadOnlyList<string> seeds)
    {
        string policy = await File.ReadAllTextAsync(_folder["policy.json"], Token);
        Assert.Equal(policy, await RunAsync("access", "export"));
        await RunAsync("access", "apply", _folder["policy.json"]);
        Assert.Equal(policy, await RunAsync("access", "export"));

        string[] watch = ["watch", "--prefix", "order/", "--once", "-o", "plain"];
        string before = await File.ReadAllTextAsync(_folder["order.before"], Token);
        string since = await RunAsync([.. watch, "--cursor-file", _folder["order.cursor"]]);
        Assert.NotEqual(RowsAfter(before), RowsAfter(before + since));
        Assert.Equal(RowsAfter(await RunAsync(watch)), RowsAfter(before + since));

        async Task<string> RunAsync(params string[] words) => (await Kvctl.RunAsync(seeds, words)).Succeeded().Output;
    }

    /// <summary>Applies the lines of a watch. A reset or a range delete names its bounds.</summary>
    private static List<string> RowsAfter(string changes)
    {
        var rows = new List<(string Key, string Value)>();
        foreach (string line in changes.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] fields = line.Split('\t');
            string key = fields[1];
            string end = fields[0] is "put" or "delete" or "expire" ? key + '\0' : fields[2];
            rows.RemoveAll(row => string.CompareOrdinal(row.Key, key) >= 0 && string.CompareOrdinal(row.Key, end) < 0);
            if (fields[0] == "put")
            {
                rows.Add((key, fields[2]));
            }
        }

        return [.. rows.Select(row => $"{row}").Order(StringComparer.Ordinal)];
    }

    /// <summary>A restore delays each expiry by the time that the write took.</summary>
    private static string WithoutTimeOfDay(string row) => Expiry().Replace(row, "$1");

    [GeneratedRegex("""("expires":"[^"T]*)[^"]*""")]
    private static partial Regex Expiry();

    private Task ExtractAsync(string fixture) => Archive.ExtractAsync(
        Path.Combine(Programs.RepositoryRoot, "tests", "Kv.Cluster.Tests", "Fixtures", fixture), _folder.Path);
}
