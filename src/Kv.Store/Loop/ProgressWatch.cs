using Kv.Base;

namespace Kv.Store.Loop;

/// <summary>
/// Whether the log and the apply loop of this store move (Progress law).
/// </summary>
internal sealed class ProgressWatch(LoopParts loop)
{
    private Instant _pingSentAt;
    private ulong _pingSent;
    private ulong _pingAnswered;
    private Instant _applyTurnedAt = loop.StartedAt;
    private bool _stalled;
    private bool _handsOver;

    /// <summary>The log or the apply loop does not move.</summary>
    public bool IsStalled => _stalled;

    /// <summary>It has been stuck for long enough to offer its leaderships to other stores.</summary>
    public bool Hangs { get; private set; }

    /// <summary>How long the log or the apply loop has had work without finishing any.</summary>
    public long StuckMs => Math.Max(LogStuckMs, ApplyStuckMs);

    /// <summary>The newest ping that the apply loop has answered, and the newest that it was sent.</summary>
    public ulong Answered => _pingAnswered;

    public ulong Sent => _pingSent;

    private long LogStuckMs => loop.Log.IsBusy ? loop.Now.MsSince(loop.Log.HandedAt) : 0;

    private long ApplyStuckMs => _pingAnswered != _pingSent ? loop.Now.MsSince(_applyTurnedAt) : 0;

    public void OnAnswer(ulong number)
    {
        _pingAnswered = number;
        _applyTurnedAt = loop.Now;
    }

    /// <summary>This process did not run for a while: the time counts as none.</summary>
    public void ForgivePause() => _applyTurnedAt = loop.Now;

    /// <summary>
    /// Also when one is under way: entries that wait in the apply loop delay each answer, and are no standstill.
    /// </summary>
    public void MaybePing()
    {
        if (loop.Now.MsSince(_pingSentAt) >= loop.Options.StoreHeartbeatMs)
        {
            Ping();
        }
    }

    /// <summary>
    /// Progress law: with a log or an apply loop that does not move, this store can commit and apply nothing, and its
    /// heartbeats to followers would only keep others from doing so. It first offers its leaderships to stores that
    /// make progress. Later it leads nothing and campaigns for nothing until both move again.
    /// </summary>
    public void Check()
    {
        // A ping can wait behind a burst of large entries for longer than the bound.
        if (loop.Apply.TakeProgress())
        {
            _applyTurnedAt = loop.Now;
        }

        HandOverWhileStuck();
        bool stalls = StuckMs >= loop.Options.ProgressMs;
        if (stalls == _stalled)
        {
            return;
        }

        _stalled = stalls;
        if (!stalls)
        {
            StoreLog.Moves(loop.Context.Logger);
            return;
        }

        StoreLog.Stalls(loop.Context.Logger, StuckPart(), loop.Options.ProgressMs);
        foreach (StorePeer peer in loop.Peers.All)
        {
            if (peer.Core.IsLeader)
            {
                loop.Sleep.Wake(peer);
                peer.Core.Resign();
                loop.Peers.Touch(peer);
            }
        }
    }

    private string StuckPart() => LogStuckMs >= ApplyStuckMs ? "raft log" : "apply loop";

    private void HandOverWhileStuck()
    {
        // A batch that is too large for memory takes as long on the next leader.
        long stuckMs = loop.Inputs.Spills.IsSpilling ? LogStuckMs : StuckMs;
        Hangs = stuckMs >= loop.Options.HandOverMs;
        if (!Hangs)
        {
            _handsOver = false;
            loop.Transfers.ForgetOffers();
            return;
        }

        if (loop.Transfers.HandOverToMovingStores() && !_handsOver)
        {
            _handsOver = true;
            StoreLog.HandsOver(loop.Context.Logger, StuckPart(), stuckMs);
        }
    }

    public void Ping()
    {
        _pingSentAt = loop.Now;
        _pingSent++;
        loop.Apply.Post(new ApplyPing(_pingSent));
    }
}
