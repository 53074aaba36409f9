// Owns how many transactions may be in progress that one store decides (Deadline law). A transaction waits once, as a
// whole, and is timed as a whole: its requests come in waves, and go to other stores too. The call by which an attempt
// was routed, its start, stands for it here.
using Kv.Base;

namespace Kv.Client.Core;

internal sealed class CommitWindow
{
    private int _count;

    public ResponseTimes Times { get; } = new();

    public bool Allows(RegionCall start, Instant now) => _count == 0 || Times.Allows(start, LoadWith(start), now);

    public void Enter(RegionCall start, Instant now)
    {
        (start.SentWith, start.SentAt) = (LoadWith(start), now);
        _count++;
    }

    /// <summary>The time for which it has waited for held keys says nothing about the load.</summary>
    public void OnCommitted(RegionCall start, long waitedForKeysMs, Instant now) =>
        Times.Note(start, _count, Math.Max(0, now.MsSince(start.SentAt) - waitedForKeysMs));

    public void Leave()
    {
        Invariant.Require(_count > 0);
        _count--;
    }

    /// <summary>
    /// The cleanup of earlier transactions is load too. All count alike, since large requests also wait in their
    /// store's window.
    /// </summary>
    private (int Count, long Bytes) LoadWith(RegionCall start)
    {
        int count = _count + start.Pump.Abandoned.SettlingCount + 1;
        return (count, count);
    }
}
