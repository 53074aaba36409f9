// Owns the calls that wait for their client while they hold memory: for a body to arrive, or for a response to be read.
// They may wait as long as they like, unless together they keep another tenant from its share. Then the largest are
// aborted (Share law). Thread-safe.
using Kv.Store.Sharing;

namespace Kv.Server.Admission;

internal sealed class SlowClients(FairPool memory, TimeProvider clock)
{
    /// <summary>Slow clients are the cause of a shortage when they hold this part of the limit.</summary>
    private const int CauseParts = 4;

    /// <summary>One look frees about this part of the limit.</summary>
    private const int FreedParts = 8;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();

    /// <summary>Each call with the time from which it waits, by the clock of its client.</summary>
    private readonly Dictionary<PortCall, (TimeSpan Since, int Count)> _waiting = [];

    private long _lookedAt;
    private long _abortedCount;

    public long AbortedCount => Volatile.Read(ref _abortedCount);

    public void Add(PortCall call)
    {
        lock (_lock)
        {
            _waiting[call] = _waiting.TryGetValue(call, out (TimeSpan Since, int Count) wait)
                ? (wait.Since, wait.Count + 1)
                : (call.Connection.ClientClock.Now, 1);
        }
    }

    /// <summary>The call is not aborted after this returns.</summary>
    public void Remove(PortCall call)
    {
        lock (_lock)
        {
            if (_waiting.Remove(call, out (TimeSpan Since, int Count) wait) && wait.Count > 1)
            {
                _waiting.Add(call, (wait.Since, wait.Count - 1));
            }
        }
    }

    /// <summary>A tenant that uses little memory was rejected. Does not block.</summary>
    public void OnShortage(Tenant needy)
    {
        long last = Volatile.Read(ref _lookedAt);
        long now = clock.GetTimestamp();
        if (clock.GetElapsedTime(last, now) >= LookInterval
            && Interlocked.CompareExchange(ref _lookedAt, now, last) == last)
        {
            ThreadPool.UnsafeQueueUserWorkItem(AbortFor, needy, preferLocal: false);
        }
    }

    private void AbortFor(Tenant needy)
    {
        lock (_lock)
        {
            (PortCall Call, long Bytes)[] stalled =
            [
                .. _waiting
                    .Where(one => one.Key.Tenant != needy)
                    .Where(static one => one.Key.Connection.ClientClock.Now - one.Value.Since >= Patience)
                    .Select(static one => (Call: one.Key, Bytes: one.Key.HeldBytes))
                    .OrderByDescending(static one => one.Call.Tenant.Used(Resource.Memory))
                    .ThenByDescending(static one => one.Bytes),
            ];
            if (stalled.Sum(static one => one.Bytes) < memory.Limit / CauseParts)
            {
                return;
            }

            long freed = 0;
            for (int i = 0; i < stalled.Length && freed < memory.Limit / FreedParts; i++)
            {
                // An abort can end other calls on this thread.
                if (_waiting.Remove(stalled[i].Call))
                {
                    freed += stalled[i].Bytes;
                    _abortedCount++;
                    stalled[i].Call.Http.Abort();
                }
            }
        }
    }
}
