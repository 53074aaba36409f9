// Owns the callers of one fair lock, which run the shipped lock code, and judges them: no two are sure to hold it at
// once, fencing tokens rise, nobody overtakes a caller who was queued before the call, and every wait ends.
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;

namespace Kv.Simulation.Workload;

internal sealed class SimFairLock(
    SimClock clock, double clockDrift, EventQueue events, DeterministicRandom random, Action<string> problem)
{
    /// <summary>Its bytes lie between the keys that others use.</summary>
    public const string Name = "\u07fffair";

    private const int TtlMs = 4_000;

    /// <summary>A store's clock may run fast, by half in some worlds without leader leases.</summary>
    private readonly double _trustedMs = TtlMs * Math.Min(0.9, 0.99 / (1 + clockDrift));

    private readonly SimTimers _timers = new(clock, events);
    private readonly List<Task> _callers = [];
    private readonly Dictionary<ByteString, (Instant QueuedAt, Instant RenewedAt)> _tickets = [];
    private readonly HashSet<ByteString> _deleted = [];
    private KvLock? _last;
    private bool _isStopped;

    /// <summary>Acquisitions by callers who had to queue.</summary>
    public int QueuedCount { get; private set; }

    public bool HasEnded => _callers.TrueForAll(static caller => caller.IsCompleted);

    public void AddCaller(ClientPump pump) => _callers.Add(RunAsync(
        new SimLockClient(pump, events) { OnLeased = NoteLease, OnDeleting = NoteDelete }));

    public void Stop() => _isStopped = true;

    public void Check()
    {
        foreach (Task caller in _callers.Where(static caller => !caller.IsCompletedSuccessfully))
        {
            problem($"a caller of the fair lock has failed: {caller.Exception?.ToString() ?? "it still waits"}");
        }
    }

    private async Task RunAsync(SimLockClient client)
    {
        var options = new KvLockOptions
        {
            Fair = true,
            Owner = "caller",
            TimeToLive = TimeSpan.FromMilliseconds(TtlMs),
            Clock = _timers,
            Random = random.NextUInt64,
        };
        while (!_isStopped)
        {
            await PauseAsync(1_000);
            Instant calledAt = events.Now;
            using var patience = new CancellationTokenSource(
                random.Chance(0.2) ? TimeSpan.FromMilliseconds(random.Next(1, 1_000)) : Timeout.InfiniteTimeSpan,
                _timers);
            try
            {
                await using KvLock held = await client.LockAsync(Name, options, patience.Token);
                OnAcquired(held, calledAt);
                await PauseAsync(1_500);
            }
            catch (Exception cause) when (cause is KvException or OperationCanceledException)
            {
                // The caller has given up, or the cluster is unavailable.
            }
        }
    }

    private Task PauseAsync(int msMax) =>
        Pause.ForAsync(TimeSpan.FromMilliseconds(random.Next(1, msMax)), _timers, CancellationToken.None);

    private void NoteLease(ByteString key, Instant calledAt)
    {
        if (key.ToStringUtf8() != Name && !_deleted.Contains(key))
        {
            _tickets[key] = (_tickets.TryGetValue(key, out var known) ? known.QueuedAt : events.Now, calledAt);
        }
    }

    private void NoteDelete(ByteString key)
    {
        _tickets.Remove(key);
        _deleted.Add(key);
    }

    private void OnAcquired(KvLock held, Instant calledAt)
    {
        if (!held.IsHeld)
        {
            return;
        }

        if (_last is not null && (_last.TimeLeft.TotalMilliseconds > TtlMs - _trustedMs || _last.Token >= held.Token))
        {
            problem($"the fair lock went to {held.Token} while or before {_last.Token} held it");
        }

        foreach ((ByteString ticket, (Instant queuedAt, Instant renewedAt)) in _tickets)
        {
            if (queuedAt < calledAt && events.Now.MsSince(renewedAt) < _trustedMs)
            {
                problem($"holder {held.Token} of the fair lock has overtaken {ticket.ToStringUtf8()}");
            }
        }

        _last = held;
        QueuedCount += held.Ticket is null ? 0 : 1;
    }
}
