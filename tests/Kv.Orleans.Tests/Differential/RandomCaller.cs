using static Kv.Orleans.Tests.Providers;

namespace Kv.Orleans.Tests.Differential;

/// <summary>
/// Makes random calls, some with stale ETags, and describes each result without the ETags' texts. Two callers with one
/// seed make the same calls.
/// </summary>
internal sealed class RandomCaller(Providers providers, int seed)
{
    /// <summary>Our ETags are revisions, so a small number could be a row's own.</summary>
    private const string UnusedETag = "1000000000";

    private static readonly GrainId[] Grains =
        [.. new[] { "a", "b", "a/b", "ä ö", "a:b", "7" }.Select(key => GrainId.Create("cart", key))];

    private static readonly string[] Names = ["x", "x y", "x:\"y"];

    private readonly Random _random = new(seed);
    private readonly Dictionary<(GrainId, string, int), GrainState<Cart>> _activations = [];
    private readonly Dictionary<(GrainId, string), List<string>> _reminderETags = [];
    private readonly List<MembershipTableData> _tables = [];
    private int _second;

    public async Task<string> CallStorageAsync()
    {
        (GrainId grain, string name, int activation) = (Pick(Grains), Pick(Names), _random.Next(2));
        _activations.TryAdd((grain, name, activation), new GrainState<Cart>(new Cart()));
        GrainState<Cart> state = _activations[(grain, name, activation)];
        string call = Pick(["read", "read", "write", "write", "write", "clear"]);
        state.State!.Items = $"item {++_second}";
        Exception? error = await Record.ExceptionAsync(() => call switch
        {
            "read" => providers.Storage.ReadStateAsync(name, grain, state),
            "write" => providers.Storage.WriteStateAsync(name, grain, state),
            _ => providers.Storage.ClearStateAsync(name, grain, state),
        });
        return $"{call} {error?.GetType().Name ?? "done"}: {grain} {name} by {activation} is {state.State!.Items}, "
            + $"exists {state.RecordExists}, ETag {state.ETag is not null}";
    }

    public async Task<string> CallRemindersAsync()
    {
        IReminderTable table = providers.Reminders;
        (GrainId grain, string name) = (Pick(Grains), Pick(Names));
        _reminderETags.TryAdd((grain, name), [UnusedETag]);
        List<string> eTags = _reminderETags[(grain, name)];
        switch (_random.Next(200) is var draw && draw == 0 ? -1 : draw % 6)
        {
            case -1:
                await table.TestOnlyClearTable();
                return "clear:";
            case 0:
                eTags.Add((await table.UpsertRow(new ReminderEntry
                {
                    GrainId = grain,
                    ReminderName = name,
                    StartAt = Time(++_second).AddTicks(_second),
                    Period = TimeSpan.FromMilliseconds(_random.Next()),
                }))!);
                return "upsert:";
            case 1:
                return $"remove {await table.RemoveRow(grain, name, PickRecent(eTags))}: {grain} {name}";
            case 2:
                return $"row: {Describe(await table.ReadRow(grain, name) is { } row ? [row] : [])}";
            case 3:
                return $"rows: {Describe((await table.ReadRows(grain)).Reminders)}";
            default:
                (uint begin, uint end) = (PickHash(), PickHash());
                return $"range: {begin} {end} {Describe((await table.ReadRows(begin, end)).Reminders)}";
        }
    }

    public async Task<string> CallTableAsync()
    {
        IMembershipTable table = providers.Table;
        _tables.Add(await table.ReadAllAsync());
        MembershipTableData known = PickRecent(_tables);
        SiloStatus status = Pick([SiloStatus.Joining, SiloStatus.Active, SiloStatus.Stopping, SiloStatus.Dead]);
        MembershipEntry entry = Silo(_random.Next(8), status, ++_second);
        if (_random.Next(3) == 0)
        {
            entry.AddSuspector(Silo(9).SiloAddress, Time(_second + _random.Next(20)));
        }

        switch (_random.Next(5))
        {
            case 0:
                return $"insert {await table.InsertRowAsync(entry, known.Version.Next())}: {Describe(known)}";
            case 1:
                string eTag = known.TryGet(entry.SiloAddress)?.Item2 ?? known.Version.VersionEtag;
                return $"update {await table.UpdateRowAsync(entry, eTag, known.Version.Next())}: {Describe(known)}";
            case 2 when _tables[^1].TryGet(entry.SiloAddress) is not null:
                await table.UpdateIAmAliveAsync(entry);
                return $"heartbeat: {Describe(await table.ReadAllAsync())}";
            case 3:
                DateTime before = Time(_second - _random.Next(30));
                await DeclareOldSilosDeadAsync(before);
                await table.CleanupDefunctSiloEntriesAsync(before);
                return $"cleanup: {Describe(await table.ReadAllAsync())}";
            default:
                return $"row: {Describe(await table.ReadRowAsync(entry.SiloAddress))}";
        }
    }

    /// <summary>Our cleanup also removes old silos that are joining or stopping, which Redis keeps.</summary>
    private async Task DeclareOldSilosDeadAsync(DateTime before)
    {
        foreach ((MembershipEntry silo, _) in (await providers.Table.ReadAllAsync()).Members)
        {
            if (silo.Status is SiloStatus.Joining or SiloStatus.Stopping && silo.IAmAliveTime < before
                && (silo.SuspectTimes ?? []).All(suspicion => suspicion.Item2 < before))
            {
                MembershipTableData row = await providers.Table.ReadRowAsync(silo.SiloAddress);
                silo.Status = SiloStatus.Dead;
                Assert.True(await providers.Table.UpdateRowAsync(silo, row.Members[0].Item2, row.Version.Next()));
            }
        }
    }

    private static string Describe(MembershipTableData table) => $"version {table.Version.Version}\n" + string.Join(
        '\n', table.Members.Select(row => row.Item1.ToFullString()).Order(StringComparer.Ordinal));

    private string Describe(IEnumerable<ReminderEntry> rows) => string.Join('\n', rows
        .Select(row => $"{row.GrainId} {row.ReminderName} {row.StartAt:O} {row.Period} "
            + $"ETag {_reminderETags[(row.GrainId, row.ReminderName)].LastIndexOf(row.ETag!)}")
        .Order(StringComparer.Ordinal));

    private T Pick<T>(T[] items) => items[_random.Next(items.Length)];

    private T PickRecent<T>(List<T> items) => items[Math.Max(0, items.Count - 1 - Pick([0, 0, 1, 5]))];

    private uint PickHash() => (uint)(Pick([0u, Pick(Grains).GetUniformHashCode(), Pick(Grains).GetUniformHashCode()])
        + _random.Next(-1, 2));
}
