// Owns three real stores with judged keys, of which one, the victim, gets harmed. It says whether the victim has come
// back: it runs, every region has its three voters again, and the victim leads them all and answers every key right.
using System.Text.Json;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Folders;

internal sealed class JudgedCluster : IAsyncDisposable
{
    /// <summary>The store that is harmed. The others have places 0 and 1.</summary>
    public const int Victim = 2;

    /// <summary>A service manager starts a process again; by then it has said whatever it has to say.</summary>
    private const int StartsMax = 3;

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(2) };

    private readonly KvAdmin _admin;

    /// <summary>The new store in the victim's place; null while the victim is the one that it was.</summary>
    private LocalStoreProcess? _successor;

    private JudgedCluster(TestCluster cluster, KvClient client, JudgedKeys keys)
    {
        Cluster = cluster;
        Client = client;
        Keys = keys;
        _admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(3));
    }

    public TestCluster Cluster { get; }

    public KvClient Client { get; }

    public JudgedKeys Keys { get; }

    /// <summary>The victim, or the store that took its place.</summary>
    public LocalStoreProcess Store => _successor ?? Cluster.Stores[Victim];

    public IReadOnlyList<LocalStoreProcess> Stores => [.. Cluster.Stores.Take(Victim), Store];

    public string Folder => Store.DataFolder;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>
    /// Leaders stay where the test puts them; logs are small, so that segments are sealed, purged and kept as spares.
    /// </summary>
    public static string[] Arguments(params string[] more) =>
    [
        "--set", "placement.leaderTransfersMax=0", "--set", "placement.hotRequestsMin=0",
        "--set", "log.segmentBytes=1MiB", "--set", "log.bytesTarget=4MiB",
        "--set", "raft.sleepAfterMs=500", .. more,
    ];

    /// <summary>For a store that joins the cluster with an empty folder.</summary>
    public static string[] JoinArguments(TestCluster cluster) => Arguments(
        "--set", "cluster.founding=auto", "--join",
        string.Join(',', cluster.Stores.Select(static store => store.Addresses.Peer)));

    public static async Task<JudgedCluster> StartAsync(int keys, int valueBytes, int regions = 4, string wal = "auto")
    {
        TestCluster cluster = await TestCluster.StartAsync(3, regions, Arguments("--set", $"rocksdb.wal={wal}"));
        try
        {
            KvClient client = await cluster.ConnectAsync();
            var judged = new JudgedCluster(cluster, client, new JudgedKeys(keys, valueBytes));
            await judged.Keys.FillAsync(client);
            return judged;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Ends the victim as a crash would.</summary>
    public Task KillAsync() => Store.KillAsync(CancellationToken.None);

    /// <summary>A crash and a whole start after it, which makes tables of what the engine's log holds.</summary>
    public async Task RestartAsync()
    {
        await KillAsync();
        StoreVerdict verdict = await ComeBackAsync();
        Assert.True(verdict.Fate == StoreFate.Healed, verdict.ToString());
    }

    /// <summary>
    /// Waits for the victim, which a service manager starts again when it ends. Whatever is read meanwhile is judged.
    /// Without <paramref name="patience"/> it waits until the test's limit.
    /// </summary>
    public async Task<StoreVerdict> ComeBackAsync(TimeSpan? patience = null)
    {
        long began = Environment.TickCount64;
        int starts = 0;
        string missing = "";
        TestScope.Current.OnFailure("last state of the harmed store", () => missing);
        for (Deadline? deadline = patience is { } time ? new(time) : null; deadline?.HasPassed != true;)
        {
            if (!Store.IsRunning)
            {
                if (starts == StartsMax)
                {
                    return new StoreVerdict(StoreFate.Refused, Since(began), $"{Store.ExitCode}", Last());
                }

                starts++;
                Store.Start();
            }

            try
            {
                missing = await WhyNotWholeAsync() ?? "";
                if (missing.Length == 0)
                {
                    return new StoreVerdict(StoreFate.Healed, Since(began), $"{starts} starts", Told());
                }
            }
            catch (Exception e) when (e is KvException or HttpRequestException or JsonException
                || (e is OperationCanceledException && !Token.IsCancellationRequested))
            {
                missing = e.Message;
            }

            await Task.Delay(50, Token);
        }

        return new StoreVerdict(StoreFate.Stuck, Since(began), missing, Last());
    }

    /// <summary>What an operator does with a store that refuses its folder: a new one takes its place.</summary>
    public async Task<StoreVerdict> ReplaceAsync()
    {
        await KillAsync();
        Directory.Delete(Folder, recursive: true);
        LocalStoreProcess old = Cluster.Stores[Victim];
        _successor?.Dispose();
        _successor = new LocalStoreProcess(
            old.Name, Cluster.Cluster.Folder, old.Addresses, Programs.KvServer, JoinArguments(Cluster)).OwnedByTest();
        return await ComeBackAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _admin.DisposeAsync();
        await Client.DisposeAsync();
        if (_successor is { } successor)
        {
            await successor.KillAsync(CancellationToken.None);
            successor.Dispose();
        }

        await Cluster.DisposeAsync();
    }

    private static long Since(long began) => Environment.TickCount64 - began;

    /// <summary>Null when the victim is whole: it has just answered all keys as the leader of all regions.</summary>
    private async Task<string?> WhyNotWholeAsync()
    {
        using JsonDocument status = JsonDocument.Parse(
            await Http.GetStringAsync(new Uri($"http://{Store.Addresses.Http}/status"), Token));
        ulong self = status.RootElement.GetProperty("storeId").GetUInt64();
        if (self == 0 || !status.RootElement.TryGetProperty("regions", out JsonElement regions))
        {
            return $"{Store.Name} does not serve: {status.RootElement.GetProperty("state").GetString()}";
        }

        if (regions.GetProperty("stopped").GetArrayLength() > 0)
        {
            return $"{Store.Name} has stopped peers: {regions.GetProperty("stopped")[0]}";
        }

        IReadOnlyList<RegionStatus> all = await _admin.RegionsAsync(Token);
        foreach (RegionStatus region in all)
        {
            if (region.Region.Peers.Count != 3 || region.Region.Peers.Any(static peer => peer.Role != PeerRole.Voter)
                || region.Region.Peers.All(peer => peer.StoreId != self))
            {
                return $"region {region.Region.Id} has peers {region.Region.Peers}";
            }
        }

        if (all.Count == 0)
        {
            return "placement knows no region yet";
        }

        await LeadAsync(all, self);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(TimeSpan.FromSeconds(20));
        await Keys.VerifyAsync(Client, limit.Token);

        // A part that turned out to be damaged made it give a leadership up meanwhile.
        return await LeadAsync(all, self) > 0 ? "it has just given leaderships up" : null;
    }

    /// <summary>Makes the victim lead all user regions; how many it did not lead before.</summary>
    private async Task<int> LeadAsync(IReadOnlyList<RegionStatus> regions, ulong self)
    {
        int moved = 0;
        foreach (RegionStatus region in regions.Where(static region => !region.System))
        {
            RegionShowResponse shown = await _admin.RegionShowAsync(region.Region.Id, Token);
            if (shown.Status.LeaderStoreId != self)
            {
                await _admin.TransferLeaderAsync(region.Region.Id, self, Token);
                moved++;
            }
        }

        return moved;
    }

    private string Last() => Shorten(Store.LastLogLine());

    /// <summary>The first thing the store had to say against its folder; empty when it said nothing.</summary>
    private string Told() => Shorten(
        Store.LogLines(256 * 1024).FirstOrDefault(static line => line.Contains(" warn", StringComparison.Ordinal)
            || line.Contains(" error", StringComparison.Ordinal)) ?? "");

    /// <summary>Without time and folder.</summary>
    private string Shorten(string line) => line[Math.Min(line.Length, 25)..].Replace(
        Cluster.Cluster.Folder + "/", "", StringComparison.Ordinal);
}
