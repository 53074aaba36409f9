// Owns the course of a world's features. A tenant and administrators use them while faults strike. After the healing,
// the administrators undo what would make other clients fail. When all clients have stopped, the promises that need a
// quiet cluster are checked.
using Google.Protobuf;
using Kv.Base;
using Kv.Client;

namespace Kv.Simulation.Features;

internal sealed class SimFeatures
{
    private const int SplitsMax = 3;

    private readonly FeatureOptions _options;
    private readonly FeatureTasks _tasks;
    private readonly FeatureClient _client;
    private readonly SimTenant _tenant;
    private readonly SimQueue _queue;
    private readonly SimQuotas _quotas;
    private readonly SimMaintenance _maintenance;
    private readonly SimSettings _settings;
    private readonly SimInspector _inspector;
    private readonly SimMonitor _monitor;
    private readonly SimMistakes _mistakes;
    private readonly List<Task> _administrators = [];
    private readonly List<Task> _callers = [];
    private bool _isHealed;
    private bool _isStopped;

    public SimFeatures(
        SimOptions world, ClusterId cluster, IReadOnlyList<SimStore> stores, SimClock clock, EventQueue events,
        DeterministicRandom random, SimNetwork network, Action<string> problem)
    {
        _options = world.Features!;
        _tasks = new FeatureTasks(events, random, problem);
        Windows = new WriteWindows(problem);
        var options = new KvClientOptions
        {
            Seeds = [.. stores.Select(static store => store.Info.ClientAddress)],
            Clock = clock,
        };
        var placement = new PlacementCalls(stores, events, _tasks);
        _client = new FeatureClient(TenantKeys.User, options, events, random, network);
        _tenant = new SimTenant(_client, _tasks, Windows);
        _queue = new SimQueue(_client, _tasks, clock);
        _quotas = new SimQuotas(_client, placement, _tasks);
        _maintenance = new SimMaintenance(new FeatureClient("ann", options, events, random, network), _tasks, Windows);
        _settings = new SimSettings(world, cluster, placement, _tasks);
        _inspector = new SimInspector(world, cluster, placement, _tasks);
        _monitor = new SimMonitor(stores, _tasks);
        _mistakes = new SimMistakes(stores, world.Store.Limits, _tasks);
    }

    public WriteWindows Windows { get; }

    public IEnumerable<KeyValuePair<string, long>> Counts => _tasks.Counts;

    public void Begin()
    {
        int splitsLeft = _tasks.Random.Next(SplitsMax + 1);
        ByteString[] splitKeys = [.. _tenant.Keys, TenantKeys.Of("data/mail#queue/ready/"), TenantKeys.Of("done")];
        _administrators.Add(_tasks.RepeatAsync(6_000, SplitAsync, () => _isHealed || splitsLeft == 0));
        Administer(_options.HasQuotas, 5_000, _quotas.ChangeOneAsync);
        Administer(_options.HasMaintenance, 20_000, _maintenance.RunOnceAsync);
        Administer(_options.ChangesSettings, 3_000, _settings.ChangeOneAsync);
        Administer(_options.ChangesSettings, 2_000, _inspector.InspectAsync);
        Administer(isUsed: true, 2_000, _monitor.LookAsync);
        Administer(isUsed: true, 4_000, _mistakes.SendOneAsync);
        Call(isUsed: true, 700, _tenant.WriteAsync);
        Call(isUsed: true, 700, _tenant.WriteAsync);
        Call(_options.HasListings, 1_000, _tenant.ReadAsync);
        Call(_options.HasQueue, 2_000, _queue.EnqueueAsync);
        Call(_options.HasQueue, 2_500, _queue.WorkAsync);
        Call(_options.HasQueue, 2_500, _queue.WorkAsync);

        Task SplitAsync()
        {
            splitsLeft--;
            return _inspector.SplitAtAsync(_tasks.Pick(splitKeys));
        }
    }

    /// <summary>The administrators begin nothing more.</summary>
    public void OnHealed() => _isHealed = true;

    /// <summary>When all regions have leaders.</summary>
    public Task UndoAsync() => _tasks.RunAsync(async () =>
    {
        await Task.WhenAll(_administrators);
        await _tasks.ExpectWithinAsync(PlacementCalls.SettleMs, _maintenance.TryEndAsync);
        await _settings.CheckAndResetAsync();
    });

    public void Stop() => _isStopped = true;

    /// <param name="reached">The running stores that placement reaches; null = it cannot reach some.</param>
    public Task CheckAsync(IReadOnlyList<SimStore>? reached) => _tasks.RunAsync(async () =>
    {
        await Task.WhenAll(_callers);
        await _tenant.CheckAsync();
        await new SizeCheck(_client, _tasks).RunAsync(reached ?? []);
        bool checksQuotas = _options.HasQuotas && reached is not null;
        if (checksQuotas)
        {
            await _quotas.ReachAsync(reached!);
        }

        await _queue.DrainAsync();
        if (checksQuotas)
        {
            await _quotas.ReleaseAsync();
        }
    });

    private void Administer(bool isUsed, int pauseMsMax, Func<Task> act) =>
        _administrators.Add(_tasks.RepeatAsync(pauseMsMax, act, () => _isHealed || !isUsed));

    private void Call(bool isUsed, int pauseMsMax, Func<Task> act) =>
        _callers.Add(_tasks.RepeatAsync(pauseMsMax, act, () => _isStopped || !isUsed));
}
