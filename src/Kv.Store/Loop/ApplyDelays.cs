using Kv.Base;
using Kv.Protocol.Commands;
using Kv.Raft;

namespace Kv.Store.Loop;

/// <summary>
/// Lets committed writes gather on a follower, where nobody waits for them. Applied together, the entries of a region
/// share one row of applied state, one hand-over, and their way through the engine's memory table. To consensus this
/// is an apply loop that is slow, on whose speed no law rests.
/// </summary>
internal sealed class ApplyDelays(LoopParts loop)
{
    /// <summary>Of one region: the writes that this store leads wait while so much is applied.</summary>
    private const long PeerBytesMax = 16 * 1024;

    /// <summary>Half of what the log keeps in memory, so that nothing is read back from the disk.</summary>
    private const long LogBytesMax = 4 * 1024 * 1024;

    // Oldest first. Each came with an entry, so LogBytesMax bounds them.
    private readonly Queue<(StorePeer Peer, Instant Since, long LogBytes)> _delays = new();

    /// <summary>The peer's core has taken this message.</summary>
    public void OnMessage(StorePeer peer, Message message)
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
