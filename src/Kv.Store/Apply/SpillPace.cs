// Owns how much of the apply loop's time goes to batches that are too large for memory (Share law). All other writes
// wait for such a batch, and followers need as long for it as the leader did. So after each, no write that would cause
// another is admitted for the same time. The apply loop writes, and request admission reads.
using Kv.Base;

namespace Kv.Store.Apply;

internal sealed class SpillPace(TimeProvider clock)
{
    private const int RestMsMax = 5_000;

    private int _openCount;
    private long _restsUntilNanoseconds;

    /// <summary>Whether such a batch is being applied.</summary>
    public bool IsSpilling => Volatile.Read(ref _openCount) > 0;

    public bool IsResting => IsSpilling
        || Instant.Now(clock).Nanoseconds < Volatile.Read(ref _restsUntilNanoseconds);

    public Instant OnBegin()
    {
        Interlocked.Increment(ref _openCount);
        return Instant.Now(clock);
    }

    public void OnEnd(Instant began)
    {
        Instant now = Instant.Now(clock);
        Volatile.Write(ref _restsUntilNanoseconds, now.PlusMs(Math.Min(now.MsSince(began), RestMsMax)).Nanoseconds);
        Interlocked.Decrement(ref _openCount);
    }
}
