// Owns what the readiness check knows about one follower.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Peers;

internal sealed class CatchUpState : IResponseSink
{
    /// <summary>The <see cref="StoreContacts.Generation"/> in which the peer last caught up; 0 = never.</summary>
    public long Generation { get; private set; }

    /// <summary>The peer's commit index then.</summary>
    public LogIndex Committed { get; private set; }

    public Instant CaughtUpAt { get; private set; }

    /// <summary>When the first unconfirmed probe began; null = there is none.</summary>
    public Instant? ProbedSince { get; private set; }

    public bool IsProbing { get; private set; }

    public void BeginProbe(Instant now)
    {
        IsProbing = true;
        ProbedSince ??= now;
    }

    public void OnCaughtUp(long generation, LogIndex committed, Instant now)
    {
        (Generation, Committed, CaughtUpAt) = (generation, committed, now);
        IsProbing = false;
        ProbedSince = null;
    }

    /// <summary>The probe has failed.</summary>
    public void OnResponse(Response response) => IsProbing = false;
}
