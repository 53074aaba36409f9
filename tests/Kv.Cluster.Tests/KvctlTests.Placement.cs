using System.Globalization;
using System.Text.Json;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests;

/// <summary>
/// The commands that tell placement what to do: what they say, and what the stores do then. Each way back is the next
/// step that kvctl itself names, and at the end placement is told what it was told before.
/// </summary>
public sealed partial class KvctlTests
{
    private const string LeaderScheduler = "balance-leaders";

    /// <summary>Placement decides once a second: whatever it would begin, it has begun by then.</summary>
    private static readonly TimeSpan TwoRounds = TimeSpan.FromSeconds(2.5);

    /// <summary>Placement itself runs on the store that is to lead nothing, so that it moves as well.</summary>
    [Fact]
    [Long]
    public async Task EvictLeaders_AndPause_HoldUntilTheyAreTakenBack()
    {
        await using KvAdmin admin = OpenAdmin();
        string before = await WishesAsync(admin);
        ulong store = (await JsonAsync("cluster", "status")).GetProperty("placement_store_id").GetUInt64();

        JsonElement paused = await JsonAsync("scheduler", "pause", LeaderScheduler);
        JsonElement evicted = await JsonAsync("store", "evict-leaders", "--store", $"{store}");
        Assert.True(evicted.GetProperty("leaders_evicted").GetBoolean());
        await Task.Delay(TwoRounds, Token);
        Assert.NotEqual(0, await LedByAsync(store));
        JsonElement scheduler = (await JsonAsync("scheduler", "list")).EnumerateArray().Single(
            static one => one.GetProperty("name").GetString() == LeaderScheduler);
        Assert.True(scheduler.GetProperty("paused").GetBoolean());
        Assert.Equal(
            paused.GetProperty("schedulers")[0].GetProperty("begun").GetInt64(),
            scheduler.GetProperty("begun").GetInt64());

        await DoNextAsync("scheduler-paused", "explain", "scheduler", LeaderScheduler);
        await Wait.UntilAsync(async () => await LedByAsync(store) is var led and not 0 ? $"it leads {led}" : null);

        await DoNextAsync("leaders-evicted", "explain", "store", $"{store}");
        await Wait.UntilAsync(async () => await LedByAsync(store) == 0 ? "it leads nothing" : null);
        Assert.Equal(before, await WishesAsync(admin));
    }

    [Fact]
    [Long]
    public async Task LabelsRulesAndSettings_MoveLeaders()
    {
        await using KvAdmin admin = OpenAdmin();
        string before = await WishesAsync(admin);
        ulong store = (await JsonAsync("cluster", "status")).GetProperty("placement_store_id").GetUInt64();

        // Peers have nowhere else to go: what breaks the rule stays until the stores have the label.
        await JsonAsync("placement", "rules", "set", "--require", "disk=fast");
        (await RunAsync("placement", "rules", "check")).FailedWith(1, "5 have peers on stores without a required");
        await DoNextAsync("label-missing", "explain", "region", $"{(await UserRegionsAsync(admin))[0].Region.Id}");
        await LabelAllAsync(admin, ("disk", "fast"));
        (await RunAsync("placement", "rules", "check")).Succeeded();

        // Leaders stay while the setting forbids to move them.
        JsonElement set = await JsonAsync("config", "set", "placement.leaderTransfersMax", "0");
        Assert.Equal("0", set.GetProperty("values")[0].GetProperty("value").GetString());
        await JsonAsync("store", "label", "--store", $"{store}", "zone=near");
        await JsonAsync("placement", "rules", "set", "--leaders-prefer", "zone=near");
        await Task.Delay(TwoRounds, Token);
        Assert.NotEqual(0, await LedElsewhereAsync());

        await DoNextAsync("scheduler-off", "explain", "scheduler", LeaderScheduler);
        await Wait.UntilAsync(async () => await LedByAsync(store) is var led and not 5 ? $"it leads {led}" : null);

        // Placement hears of it from the stores.
        await Wait.UntilAsync(async () => await LedElsewhereAsync() is var led and > 0 ? $"{led} elsewhere" : null);
        await JsonAsync("config", "reset", "placement.leaderTransfersMax");
        await JsonAsync("placement", "rules", "set", "--clear", "require", "leaders-prefer");
        JsonElement rules = await JsonAsync("placement", "rules", "show");
        Assert.Empty(rules.GetProperty("leaders_prefer").EnumerateObject());
        await JsonAsync("store", "label", "--store", $"{store}", "disk=", "zone=");
        await LabelAllAsync(admin, ("disk", ""));
        await Wait.UntilAsync(async () => await LedByAsync(store) is var led and > 2 ? $"it leads {led}" : null);
        Assert.Equal(before, await WishesAsync(admin));
    }

    [Fact]
    [Long]
    public async Task Operators_AreBegunListedAndCancelled()
    {
        await using KvAdmin admin = OpenAdmin();
        await using KvClient client = await stores.Cluster.ConnectAsync();
        await AllLedAsync(admin);
        RegionStatus region = (await UserRegionsAsync(admin))[0];
        string id = $"{region.Region.Id}";
        string store = $"{region.Region.Peers.First(peer => peer.StoreId != region.LeaderStoreId).StoreId}";

        JsonElement begun = await JsonAsync("operator", "add", "remove-peer", "--region", id, "--store", store);
        Assert.True(begun.GetProperty("done").GetBoolean());
        await Wait.UntilAsync(async () => await RoleOnAsync(admin, id, store) is { } role ? $"it is {role}" : null);

        byte[] value = new byte[1024 * 1024];
        new Base.DeterministicRandom(3).Fill(value);
        for (byte i = 0; i < 6; i++)
        {
            await client.PutAsync(new byte[] { 0x01, i }, value, Token);
        }

        await AllLedAsync(admin);
        string adding = (await JsonAsync("operator", "add", "add-peer", "--region", id, "--store", store))
            .GetProperty("id").GetRawText();

        // An operator that is cancelled before its first step leaves no learner.
        await Wait.UntilAsync(async () => await RoleOnAsync(admin, id, store) is null ? "there is no learner" : null);
        JsonElement open = (await JsonAsync("operator", "list")).EnumerateArray().Single(one => IsOf(one, id));
        Assert.Equal(adding, open.GetProperty("id").GetRawText());
        Assert.True((await JsonAsync("operator", "cancel", adding)).GetProperty("done").GetBoolean());
        Assert.DoesNotContain((await JsonAsync("operator", "list")).EnumerateArray(), one => IsOf(one, id));

        // The newest first; placement may have moved the region's leader in between.
        JsonElement[] ended =
            [.. (await JsonAsync("operator", "list", "--ended")).EnumerateArray().Where(one => IsOf(one, id))];
        int cancelled = Array.FindIndex(ended, one => one.GetProperty("id").GetRawText() == adding);
        int done = Array.FindIndex(
            ended, one => one.GetProperty("id").GetRawText() == begun.GetProperty("id").GetRawText());
        Assert.InRange(cancelled, 0, done - 1);
        Assert.Contains("cancelled", ended[cancelled].GetProperty("failure").GetString(), StringComparison.Ordinal);
        Assert.Equal(JsonValueKind.Null, ended[done].GetProperty("failure").ValueKind);

        // Steps that are done stay done, and no other is taken: what it had made learns on, and gets no vote.
        await Wait.UntilAsync(async () =>
        {
            RegionShowResponse shown = await admin.RegionShowAsync(region.Region.Id, Token);
            PeerStatus learner = shown.Peers.Single(peer => $"{peer.Peer.StoreId}" == store);
            return learner.Match == shown.LogLast ? null : $"{learner}";
        });
        Assert.Equal(PeerRole.Learner, await RoleOnAsync(admin, id, store));
        (await RunAsync("region", "promote", "--region", id, "--store", store)).Succeeded();
        Assert.Equal(PeerRole.Voter, await RoleOnAsync(admin, id, store));
        await client.DeleteRangeAsync(new byte[] { 0x01 }, new byte[] { 0x02 }, Token);
    }

    [Fact]
    [Long]
    public async Task StoreLimit_BoundsWhatIsMovedAtATime()
    {
        await using KvAdmin admin = OpenAdmin();
        string before = await WishesAsync(admin);
        RegionStatus[] regions = [.. (await UserRegionsAsync(admin)).Skip(1)];
        string store = (await JsonAsync("store", "list"))[0].GetProperty("id").GetRawText();
        var removal = new PeerChange
        {
            Kind = PeerChangeKind.Remove,
            StoreId = ulong.Parse(store, CultureInfo.InvariantCulture),
        };
        await Task.WhenAll(regions.Select(region => admin.ChangePeersAsync(
            new ChangePeersRequest { RegionId = region.Region.Id, Changes = { removal } }, Token).AsTask()));

        // Placement makes them anew as soon as it may.
        await JsonAsync("store", "limit", "--store", store, "--peer-moves", "1");
        await JsonAsync("config", "set", "placement.peerMovesMax", "8");
        await Wait.UntilAsync(async () =>
        {
            int voters = (await UserRegionsAsync(admin)).Sum(static region =>
                region.Region.Peers.Count(static peer => peer.Role == PeerRole.Voter));
            return voters == 12 && (await admin.OperatorListAsync(ended: false, Token)).Operators.Count == 0
                ? null
                : $"{voters} voters";
        });
        JsonElement[] moves =
        [
            .. (await JsonAsync("operator", "list", "--ended")).EnumerateArray()
                .Where(static one => one.GetProperty("reason").GetString() == "it has 2 of 3 voters")
                .OrderByDescending(MsAgo),
        ];
        Assert.InRange(moves.Length, regions.Length, int.MaxValue);
        Assert.All(moves.Zip(moves.Skip(1)), static pair => Assert.InRange(
            MsAgo(pair.Second), 0, MsAgo(pair.First) - pair.First.GetProperty("took_ms").GetInt64() + 1));

        JsonElement unlimited = await JsonAsync("store", "limit", "--store", store, "--peer-moves", "default");
        Assert.Equal(8, unlimited.GetProperty("peer_moves_max").GetInt32());
        await JsonAsync("config", "reset", "placement.peerMovesMax");
        Assert.Equal(before, await WishesAsync(admin));
    }

    [Fact]
    [Long]
    public async Task Hot_NamesWhatIsAskedFor()
    {
        await using KvAdmin admin = OpenAdmin();
        await using KvClient client = await stores.Cluster.ConnectAsync();
        string region = $"{(await UserRegionsAsync(admin))[3].Region.Id}";
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task load = AskAsync(client, [0xf0, 0x68], stop.Token);

        await Wait.UntilAsync(async () =>
        {
            JsonElement first = (await JsonAsync("hot", "regions", "--limit", "1")).EnumerateArray().FirstOrDefault();
            return first.ValueKind == JsonValueKind.Object && first.GetProperty("id").GetRawText() == region
                && first.GetProperty("reads_per_second").GetInt64() > 0 ? null : $"{first}";
        });
        await Wait.UntilAsync(async () =>
        {
            JsonElement first = (await JsonAsync("hot", "stores"))[0];
            ulong leader = (await admin.RegionShowAsync(ulong.Parse(region, CultureInfo.InvariantCulture), Token))
                .Status.LeaderStoreId;
            return first.GetProperty("id").GetUInt64() == leader
                && first.GetProperty("percent_of_mean").GetInt64() > 100 ? null : $"{first}";
        });

        // A leader that took over just now has counted nothing yet.
        await Wait.UntilAsync(async () =>
        {
            JsonElement keys = (await JsonAsync("hot", "keys", region)).GetProperty("keys");
            return keys.GetArrayLength() > 0 && keys[0].GetProperty("key").GetString() == "0xf068" ? null : $"{keys}";
        });

        await stop.CancelAsync();
        await load;
    }

    private static bool IsOf(JsonElement change, string region) =>
        change.GetProperty("region_id").GetRawText() == region;

    private static long MsAgo(JsonElement move) => move.GetProperty("began_ms_ago").GetInt64();

    private static async Task AskAsync(KvClient client, byte[] key, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await client.GetAsync(key, cancellationToken: CancellationToken.None);
            await Task.Delay(5, CancellationToken.None);
        }
    }

    private static async Task<IReadOnlyList<RegionStatus>> UserRegionsAsync(KvAdmin admin) =>
        [.. (await admin.RegionsAsync(Token)).Where(static region => !region.System)];

    /// <summary>Placement may not know yet who leads, or leaders may be moving.</summary>
    private static Task AllLedAsync(KvAdmin admin) => Wait.UntilAsync(async () =>
        (await UserRegionsAsync(admin)).Any(static one => one.LeaderStoreId == 0) ? "one has no known leader" : null);

    private static async Task<PeerRole?> RoleOnAsync(KvAdmin admin, string region, string store) =>
        (await admin.RegionsAsync(Token)).Single(one => $"{one.Region.Id}" == region).Region.Peers
            .FirstOrDefault(peer => $"{peer.StoreId}" == store)?.Role;

    private static async Task LabelAllAsync(KvAdmin admin, (string Name, string Value) label)
    {
        foreach (StoreStatus one in (await admin.StoreListAsync(Token)).Stores)
        {
            await admin.ChangeStoreAsync(
                new ChangeStoreRequest { StoreId = one.Store.Id, Labels = { { label.Name, label.Value } } }, Token);
        }
    }

    /// <summary>All that placement was told to do.</summary>
    private static async Task<string> WishesAsync(KvAdmin admin)
    {
        IEnumerable<string> ofStores = (await admin.StoreListAsync(Token)).Stores.Select(
            static one => $"{one.Store.Id} {one.Store.Labels} {one.LeadersEvicted} {one.PeerMovesMax}");
        IEnumerable<string> paused = (await admin.SchedulerListAsync(Token)).Schedulers.Select(
            static one => $"{one.Name} {one.Paused}");
        IEnumerable<string> settings = (await admin.ConfigShowAsync(history: false, Token)).Values.Select(
            static one => $"{one.Name} {one.Value} {one.Set}");
        string rules = $"{(await admin.GetRulesAsync(check: false, Token)).Rules}";
        return string.Join('\n', [.. ofStores, .. paused, .. settings, rules]);
    }

    private async Task<int> LedElsewhereAsync() =>
        (await JsonAsync("placement", "rules", "check")).GetProperty("leaders_elsewhere").GetInt32();

    /// <summary>How many regions a store leads, as it says itself.</summary>
    private async Task<int> LedByAsync(ulong store)
    {
        StoreStatusPage[] pages = await Task.WhenAll(
            stores.Cluster.Stores.Select(static one => StoreStatusPage.ReadAsync(one.Addresses)));
        return pages.Single(page => page.StoreId == store).LedCount;
    }

    /// <summary>
    /// Runs the command that an explanation names as the next step for a reason. While something is being moved that
    /// alone is explained.
    /// </summary>
    private async Task DoNextAsync(string reason, params string[] explain)
    {
        JsonElement found = default;
        await Wait.UntilAsync(async () =>
        {
            JsonElement explained = await JsonAsync(explain);
            found = explained.GetProperty("explanations").EnumerateArray().FirstOrDefault(
                one => one.GetProperty("reason").GetString() == reason);
            return found.ValueKind == JsonValueKind.Object ? null : $"no {reason} in {explained}";
        });
        string[] command = found.GetProperty("next").GetString()!.Split(' ');
        Assert.Equal("kvctl", command[0]);
        (await RunAsync(command[1..])).Succeeded();
    }

    private KvAdmin OpenAdmin() => new(stores.Cluster.Seeds, TimeSpan.FromSeconds(60));
}
