using Kv.Base;
using Kv.Protocol.Commands;
using Kv.Raft;

namespace Kv.Store.Loop;

/// <summary>
/// Lets committed writes gather on a follower, where nobody waits for them. Applied together, the entries of a region
/// share one row of applied state, one hand-over, and their way through the engine's memory table. To consensus this
/// is an apply loop that is slow, on whose speed no law rests. While the apply loop is far behind, entries that no
/// caller waits for stay in the log, so that many regions can catch up in bounded memory (Memory law).
/// </summary>
internal sealed class ApplyDelays(LoopParts loop)
{
    /// <summary>Of one region: the writes that this store leads wait while so much is applied.</summary>
    private const long PeerBytesMax = 128 * 1024;

    /// <summary>Half of what the log keeps in memory, so that nothing is read back from the disk.</summary>
    private const long LogBytesMax = 4 * 1024 * 1024;

    // Oldest first. Each came with an entry, so LogBytesMax bounds them.
    private readonly Queue<(StorePeer Peer, Instant Since, long LogBytes)> _delays = new();

    private readonly HashSet<StorePeer> _heldBack = [];

    // Read by the apply loop.
    private volatile bool _waitsForApply;

    /// <summary>Whether peers wait for the apply loop to catch up.</summary>
    public bool WaitsForApply => _waitsForApply;

    private bool IsApplyBehind => loop.Apply.WaitingBytes > loop.Options.ApplyBytesMax;

    /// <summary>Before the peer's core hands out committed entries.</summary>
    public void HoldBackWhileBehind(StorePeer peer)
    {
        if (IsApplyBehind && peer.Writes.Proposed.Count == 0 && peer.Handle.Id != RegionId.System)
        {
            peer.Core.DelaysApply = true;
            _heldBack.Add(peer);
            _waitsForApply = true;
        }
    }

    /// <summary>The peer's core has taken this message.</summary>
    public void OnMessage(StorePeer peer, in Message message)
    {
        if (message.Kind is not (MessageKind.Append or MessageKind.Heartbeat))
        {
            // An election, a transfer or a read.
            peer.Core.DelaysApply = false;
            return;
        }

        if (message.Entries.Count == 0)
        {
            return;
        }

        ApplyDelay delay = peer.Delay;
        bool begins = !peer.Core.DelaysApply;
        if (begins)
        {
            delay.Begin(loop.Now);
        }

        for (int i = 0; i < message.Entries.Count; i++)
        {
            Entry entry = message.Entries[i];
            delay.Add(entry, isAwaited: entry.Kind != EntryKind.Normal || RegionCommandCodec.IsOne(entry.Data.Span));
        }

        peer.Core.DelaysApply = peer.Core.Leader == message.From && delay.Bytes < PeerBytesMax
            && delay.Awaited <= peer.Core.Applied && !peer.Handle.WakesOnApply;
        if (begins && peer.Core.DelaysApply)
        {
            _delays.Enqueue((peer, loop.Now, loop.Log.TotalBytes));
        }
    }

    /// <summary>Ends the delays that have lasted long enough.</summary>
    public void EndDue()
    {
        if (_waitsForApply && !IsApplyBehind)
        {
            foreach (StorePeer peer in _heldBack)
            {
                peer.Core.DelaysApply = false;
                loop.Peers.Touch(peer);
            }

            _heldBack.Clear();
            _waitsForApply = false;
        }

        while (_delays.TryPeek(out (StorePeer Peer, Instant Since, long LogBytes) oldest)
            && (loop.Now.MsSince(oldest.Since) >= loop.Options.ApplyDelayMs
                || loop.Log.TotalBytes - oldest.LogBytes >= LogBytesMax))
        {
            _delays.Dequeue();
            if (oldest.Peer.Delay.Since == oldest.Since)
            {
                oldest.Peer.Core.DelaysApply = false;
                loop.Peers.Touch(oldest.Peer);
            }
        }
    }
}
