using Kv.Base;
using Kv.Raft;

namespace Kv.Store.Peers;

/// <summary>What has gathered on a follower since it began to delay apply (<see cref="ApplyDelays"/>).</summary>
internal sealed class ApplyDelay
{
    public Instant Since { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The newest entry that others wait for, such as a split: nothing up to it is delayed.</summary>
    public LogIndex Awaited { get; private set; }

    public void Begin(Instant now) => (Since, Bytes) = (now, 0);

    public void Add(in Entry entry, bool isAwaited)
    {
        Bytes += entry.Data.Length;
        if (isAwaited)
        {
            Awaited = LogIndex.Greater(Awaited, entry.Index);
        }
    }
}
