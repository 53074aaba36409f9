// Owns the time for which the client of one connection is responsible. It stands still while the store does not read
// the connection: the client's bodies and window updates wait there. Thread-safe.
namespace Kv.Server.Admission;

internal sealed class ClientClock(TimeProvider clock)
{
    private readonly Lock _lock = new();
    private long _pausedTicks;
    private long? _pausedAt;

    public TimeSpan Now
    {
        get
        {
            lock (_lock)
            {
                return clock.GetElapsedTime(_pausedTicks, _pausedAt ?? clock.GetTimestamp());
            }
        }
    }

    public void Pause()
    {
        lock (_lock)
        {
            _pausedAt = clock.GetTimestamp();
        }
    }

    public void Resume()
    {
        lock (_lock)
        {
            _pausedTicks += clock.GetTimestamp() - _pausedAt!.Value;
            _pausedAt = null;
        }
    }
}
