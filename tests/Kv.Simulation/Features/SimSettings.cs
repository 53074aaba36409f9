// Owns an administrator who changes what placement records: settings, paused schedulers, rules, stores' labels and
// drains, and the notes of backups and standbys. After the healing, placement has to show each one's last acknowledged
// value or one in doubt, whichever store runs it by then. Then all are reset, so that the cluster can be repaired.
using System.Globalization;
using Kv.Base;
using Kv.Placement;
using Kv.Placement.Driver;
using Kv.Protocol.V1;

namespace Kv.Simulation.Features;

internal sealed class SimSettings(SimOptions world, ClusterId cluster, PlacementCalls placement, FeatureTasks tasks)
{
    private const string ArchiveTime = "the archive's time";
    private const string StandbyProgress = "the standby's progress";

    private readonly SortedDictionary<string, Setting> _changed = new(StringComparer.Ordinal);

    private Setting[] All => field ??= [.. Harmless(), .. world.RegionChangeMs > 0 ? ThoseThatMovePeers() : []];

    public Task ChangeOneAsync()
    {
        Setting setting = tasks.Pick(All);
        _changed[setting.Name] = setting;
        return setting.TryWriteAsync(tasks.Random.Chance(0.25) ? null : tasks.Pick(setting.Values));
    }

    public async Task CheckAndResetAsync()
    {
        foreach (Setting setting in _changed.Values)
        {
            string? shown = await setting.ReadAsync();
            HashSet<string?> possible = setting.Register.ValuesSince(tasks.Now);
            tasks.Require(
                possible.Contains(shown) || (shown is null && MayBeSkipped(setting)),
                $"{setting.Name} is '{shown}', and not '{string.Join("' or '", possible)}'");
            if (!possible.SetEquals([null]))
            {
                await tasks.ExpectWithinAsync(
                    PlacementCalls.SettleMs,
                    async () => await setting.TryWriteAsync(null) ? null : $"{setting.Name} cannot be reset");
            }
        }
    }

    /// <summary>Placement starts without a record of progress whose loading fails: its service repeats it.</summary>
    private bool MayBeSkipped(Setting setting) =>
        world.OnAdvisoryFailure is not null && setting.Name is ArchiveTime or StandbyProgress;

    private static long? NumberOf(string? text) => text is null ? null : long.Parse(text, CultureInfo.InvariantCulture);

    private static string? TextOf(ulong number) => number == 0 ? null : number.ToString(CultureInfo.InvariantCulture);

    private static string? TextOf(bool isOn) => isOn ? "on" : null;

    private static string? LabelOf(IDictionary<string, string> labels) =>
        labels.TryGetValue("zone", out string? zone) && zone.Length > 0 ? zone : null;

    private IEnumerable<ulong> StoreIds() => Enumerable.Range(1, world.Stores).Select(static id => (ulong)id);

    private IEnumerable<Setting> Harmless() =>
    [
        Config("placement.regionBytesMax", "0", "2000", "8000"),
        Config("placement.regionKeysMax", "0", "20", "100"),
        Config("placement.hotRequestsMin", "0", "2", "10"),
        Config("placement.hotPercentMax", "101", "200"),
        Config("placement.leaderTransfersMax", "0", "1", "100"),
        Config("placement.peerMovesMax", "0", "1", "100"),
        .. SimInspector.Schedulers.Select(Paused),
        Eviction(tasks.Pick([.. StoreIds()])),
        Of<RecordArchiveResponse, ClusterStatusResponse>(
            ArchiveTime, ["1000", "2000"],
            (driver, value, done) => driver.Ask(
                new RecordArchiveRequest { ClusterId = cluster.Value, UnixMs = (ulong)(NumberOf(value) ?? 0) }, done),
            AskStatus, static status => TextOf(status.ArchivedUnixMs)),
        Of<RecordStandbyResponse, ClusterStatusResponse>(
            StandbyProgress, ["one", "two"],
            static (driver, id, done) => driver.Ask(
                new RecordStandbyRequest { Begins = true, Progress = id is null ? null : new() { Id = id } }, done),
            AskStatus, static status => status.Standby?.Id),
    ];

    private IEnumerable<Setting> ThoseThatMovePeers() =>
    [
        Config("placement.storeDownMs", "10000"),
        Config("placement.storeGroups", "0", "1"),
        Config("placement.regionBytesMin", "0", "300"),
        .. StoreIds().Select(Zone),
        .. StoreIds().Select(Drain),
        Of<SetRulesResponse, GetRulesResponse>(
            "the rules", ["prefer a", "prefer b", "require a"],
            static (driver, value, done) => driver.Ask(new SetRulesRequest { Rules = RulesOf(value) }, done),
            static (driver, done) => driver.Ask(new GetRulesRequest { Check = true }, done),
            static shown => TextOf(shown.Rules)),
    ];

    private static Rules RulesOf(string? text)
    {
        var rules = new Rules { SpreadBy = { "zone" } };
        if (text?.Split(' ') is [string kind, string zone])
        {
            (kind == "prefer" ? rules.LeadersPrefer : rules.Required)["zone"] = zone;
        }

        return rules;
    }

    private static string? TextOf(Rules rules) => (LabelOf(rules.LeadersPrefer), LabelOf(rules.Required)) switch
    {
        ({ } zone, _) => $"prefer {zone}",
        (_, { } zone) => $"require {zone}",
        _ => null,
    };

    private static void AskStatus(PlacementDriver driver, Action<Answer<ClusterStatusResponse>> done) =>
        driver.Ask(new ClusterStatusRequest(), done);

    private Setting Config(string name, params string[] values) => Of<ConfigSetResponse, ConfigShowResponse>(
        name, values,
        (driver, value, done) => driver.Set(name, NumberOf(value), dryRun: false, done, "ann"),
        static (driver, done) => driver.Ask(new ConfigShowRequest { History = true }, done),
        shown => shown.Values.SingleOrDefault(one => one.Name == name && one.Set)?.Value);

    private Setting Paused(string scheduler) => Of<PauseSchedulerResponse, SchedulerListResponse>(
        $"the pause of {scheduler}", ["on"],
        (driver, on, done) => driver.Ask(new PauseSchedulerRequest { Name = scheduler, Resume = on is null }, done),
        static (driver, done) => driver.Ask(new SchedulerListRequest(), done),
        shown => TextOf(shown.Schedulers.Single(one => one.Name == scheduler).Paused));

    private Setting Eviction(ulong store) => Of<ChangeStoreResponse, ClusterStatusResponse>(
        $"the eviction of store {store}", ["on"],
        (driver, on, done) =>
            driver.Ask(new ChangeStoreRequest { StoreId = store, LeadersEvicted = on is not null }, done),
        AskStatus, status => TextOf(status.Stores.Single(one => one.Store.Id == store).LeadersEvicted));

    private Setting Zone(ulong store) => Of<ChangeStoreResponse, ClusterStatusResponse>(
        $"the zone of store {store}", ["a", "a", "b", "c"],
        (driver, zone, done) =>
            driver.Ask(new ChangeStoreRequest { StoreId = store, Labels = { ["zone"] = zone ?? "" } }, done),
        AskStatus, status => LabelOf(status.Stores.Single(one => one.Store.Id == store).Store.Labels));

    private Setting Drain(ulong store) => Of<DrainStoreResponse, ClusterStatusResponse>(
        $"the drain of store {store}", ["on"],
        (driver, on, done) => driver.Ask(new DrainStoreRequest { StoreId = store, Undo = on is null }, done),
        AskStatus, status => TextOf(status.Stores.Single(one => one.Store.Id == store).Drain is not null));

    private Setting Of<TWritten, TShown>(
        string name, string[] values, Action<PlacementDriver, string?, Action<Answer<TWritten>>> write,
        Action<PlacementDriver, Action<Answer<TShown>>> read, Func<TShown, string?> valueOf)
        where TWritten : class
        where TShown : class
    {
        var register = new Register();
        return new Setting(
            name, values, register,
            value => placement.TryWriteAsync<TWritten>(register, value, (driver, done) => write(driver, value, done)),
            async () => valueOf(await placement.ReadAsync(read)));
    }

    /// <summary>Null stands for its default value.</summary>
    private sealed record Setting(
        string Name, string[] Values, Register Register, Func<string?, Task<bool>> TryWriteAsync,
        Func<Task<string?>> ReadAsync);
}
