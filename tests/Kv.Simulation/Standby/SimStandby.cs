// Owns the shipped services of a standby in a simulated world. They are killed, and replaced while they still run. In
// the end, or at a random moment, the standby is promoted.
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Recovery;
using Kv.Recovery.Standby;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Standby;

internal sealed class SimStandby : IDisposable
{
    private const long SequenceAdvance = 1_000;

    private readonly EventQueue _events;
    private readonly DeterministicRandom _random;
    private readonly Action<string> _problem;
    private readonly SimTimers _clock;
    private readonly SimPrimary _primary;
    private readonly ModelStandby _standby;
    private readonly StandbyBook _book;
    private readonly CancellationTokenSource _end = new();
    private readonly TimeSpan _delay;
    private DateTimeOffset? _settledAt;
    private DateTimeOffset? _at;
    private string? _lastLine;
    private int _processCount;
    private Task? _promotion;

    public SimStandby(
        ClientPump pump, SimClock clock, EventQueue events, DeterministicRandom random, Action<string> problem)
    {
        (_events, _random, _problem) = (events, random, problem);
        _clock = new SimTimers(clock, events);
        _primary = new SimPrimary(pump, events, _clock);
        _standby = new ModelStandby(events, random.Fork()) { FaultShare = random.Chance(0.3) ? 0 : 0.02 };
        _book = new StandbyBook(_standby, _primary, SequenceAdvance, _clock, problem);
        _delay = TimeSpan.FromSeconds(random.Chance(0.7) ? 0 : random.Next(1, 10));
    }

    public int JudgedCount => _book.JudgedCount;

    public bool IsPromoted => _promotion?.IsCompleted == true;

    public SimFollowers NewFollowers(IReadOnlyList<string> seeds, SimNetwork network) =>
        new(seeds, network, new ModelSite(_standby, _clock), _clock, _events, _random.Fork(), _problem);

    /// <param name="faultSeconds">How long the world has faults.</param>
    /// <param name="followers">Clients that follow a switchover; null = the standby is promoted without one.</param>
    public void Begin(int faultSeconds, SimFollowers? followers) => _ = GuardAsync(async () =>
    {
        bool switchesOver = followers is not null;
        followers?.Begin();

        // Simulated responses name no cluster.
        var role = new StandbyRole(StandbyRole.CurrentFormat, "id", Primary: 0, SequenceAdvance);
        _standby.Write(StandbyKeys.Row(StandbyKeys.Role, StandbyRecords.Write(role)));
        _standby.Write(StandbyKeys.Row("left from before", [1]));
        _standby.Committed = _book.OnCommitted;
        _ = KeepRunningAsync(SendAsync);
        _ = KeepRunningAsync((options, token) => new ApplyService(_standby, options).RunAsync(_delay, token));
        bool isEarly = switchesOver || _random.Chance(0.3);
        await PauseAsync(isEarly ? faultSeconds * (switchesOver ? 600 : 1_000) : 1);
        while (Sent() is not { WholeAt: not null } sent || !(isEarly || sent.CurrentAt > _settledAt))
        {
            await PauseAsync(500);
        }

        _promotion = GuardAsync(() => followers is not null
            ? new SimSwitchover(_primary, _standby, _book, followers, NewOptions, _random, _problem)
                .RunAsync(_end.Token)
            : PromoteAsync(isEarly && _delay > TimeSpan.Zero));
    });

    /// <summary>The writers have stopped. The standby must now catch up, without further faults.</summary>
    public void Settle()
    {
        _settledAt = _clock.GetUtcNow();
        _standby.FaultShare = 0;
    }

    public void Check()
    {
        if (IsPromoted)
        {
            _book.Check(_at);
        }
        else
        {
            _problem($"the standby has not caught up with {_settledAt:mm:ss}: {Sent()}; last line: {_lastLine}");
        }
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }

    private SentSteps? Sent() => StandbyRecords.Parse<SentSteps>(StandbyKeys.Sent, _standby.Find(StandbyKeys.Sent));

    private Task PauseAsync(int msMax) =>
        NewOptions().PauseAsync(TimeSpan.FromMilliseconds(_random.Next(1, msMax + 1)), _end.Token);

    private StandbyOptions NewOptions() => new()
    {
        Clock = _clock,
        Process = $"p{++_processCount}",
        Log = line => _lastLine = $"{_clock.GetUtcNow():mm:ss} {line}",
        Interval = TimeSpan.FromMilliseconds(_random.Next(100, 1_000)),
        PauseShare = 0.2,
        IdleInterval = TimeSpan.FromSeconds(2),
        CopyBytes = 100 << _random.Next(0, 6),
        CompareBytes = 100,
        BlockBytes = 50 << _random.Next(0, 5),
        ChunkBytes = 200,
        MergeBytes = 200 << _random.Next(0, 10),
        MarkBytesMax = 300 << _random.Next(0, 10),
    };

    private async Task SendAsync(StandbyOptions options, CancellationToken cancellationToken)
    {
        await using var sender = new Sender(_primary, _standby, options);
        await sender.RunAsync(cancellationToken);
    }

    /// <summary>
    /// A process that has ended is started again. One that runs is sometimes killed, or gets a rival.
    /// </summary>
    private Task KeepRunningAsync(Func<StandbyOptions, CancellationToken, Task> serve) => GuardAsync(async () =>
    {
        while (true)
        {
            var kill = CancellationTokenSource.CreateLinkedTokenSource(_end.Token);
            Task running = GuardAsync(() => serve(NewOptions(), kill.Token), mayBeFenced: true);
            do
            {
                await PauseAsync(2_000);
            }
            while (!running.IsCompleted && (_settledAt is not null || _random.Chance(0.9)));

            if (_random.Chance(0.5))
            {
                kill.Cancel();
            }
        }
    });

    private async Task PromoteAsync(bool goesBack)
    {
        // Each attempt is a process of its own, as when a person runs the command again.
        while (_standby.Find(StandbyKeys.Role) is { } stored)
        {
            bool isFirst = StandbyRecords.Parse<StandbyRole>(StandbyKeys.Role, stored)!.Phase == StandbyPhase.Following;
            DateTimeOffset? at = goesBack && isFirst ? _clock.GetUtcNow() - (_delay * _random.NextDouble()) : null;
            try
            {
                _standby.Committed = OnPromotionCommit;
                await new Promotion(_standby, NewOptions()).RunAsync(at, _end.Token);
            }
            catch (Exception cause) when (cause is KvException || MayEndAPromotion(cause))
            {
                await PauseAsync(1_000);
            }
        }

        static bool MayEndAPromotion(Exception cause) => IsFencing(cause) || cause.Message.Contains("already applied");
    }

    private void OnPromotionCommit(IReadOnlyList<KvViewRow> rows)
    {
        _at = StandbyRecords.Parse<StandbyRole>(StandbyKeys.Role, _standby.Find(StandbyKeys.Role))?.At ?? _at;
        _book.OnCommitted(rows);
    }

    private static bool IsFencing(Exception cause) => cause is RecoveryException or TakenOverException
        && (cause.Message.Contains("taken the standby over") || cause.Message.Contains("promoted"));

    private async Task GuardAsync(Func<Task> work, bool mayBeFenced = false)
    {
        try
        {
            await work();
        }
        catch (Exception cause) when (cause is OperationCanceledException or ObjectDisposedException
            || (mayBeFenced && IsFencing(cause)))
        {
            // The process has ended.
        }
        catch (Exception cause)
        {
            _problem($"a service of the standby has failed: {cause}");
        }
    }
}
