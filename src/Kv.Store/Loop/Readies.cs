using Kv.Base;
using Kv.Engine.Log;
using Kv.Raft;

namespace Kv.Store.Loop;

/// <summary>
/// Takes out what the cores want done at the end of a turn: entries and votes to write, messages to send, committed
/// entries to apply.
/// </summary>
internal sealed class Readies(LoopParts loop)
{
    /// <summary>
    /// Has the peer's turn come if its core has anything to hand out, or somebody would see a difference. Of the steps
    /// of a write most have neither: the second store's answer, or that a follower has applied it.
    /// </summary>
    public void TouchIfDue(StorePeer peer)
    {
        if (peer.Core.HasReady || peer.Handle.WakesOnApply || peer.Core.Contradiction is not null
            || loop.Leaderships.IsOutdated(peer))
        {
            loop.Peers.Touch(peer);
        }
    }

    public void TakeAll()
    {
        // Taking a Ready never touches another peer, so one pass suffices; a core may have more at once (a page of
        // committed entries).
        for (int i = 0; i < loop.Peers.Touched.Count; i++)
        {
            if (i + 1 < loop.Peers.Touched.Count)
            {
                loop.Peers.Touched[i + 1].Prefetch();
            }

            StorePeer peer = loop.Peers.Touched[i];
            peer.Untouch();
            if (peer.IsBuried)
            {
                continue;
            }

            if (peer.Core.Contradiction is { } lost)
            {
                loop.Stopped.Distrust(peer, lost);
                continue;
            }

            loop.Leaderships.Update(peer);
            loop.Delays.HoldBackWhileBehind(peer);
            while (peer.Core.HasReady)
            {
                Ready ready = peer.Core.TakeReady(loop.Now);
                loop.Observer?.OnReady(peer.Handle.Descriptor, peer.Core, ready);
                TakeReady(peer, ready);
            }

            loop.Leaderships.Update(peer);
            loop.Leaderships.UpdateGate(peer);
            loop.Leaderships.UpdateWakesOnApply(peer);
            loop.Observer?.OnTurn(peer.Handle.Descriptor, peer.Core, peer.Handle.Gate?.LeaseEnd ?? Instant.Zero);
        }

        loop.Peers.ForgetTouched();
        loop.Log.ForgetTaken();
    }

    private void TakeReady(StorePeer peer, in Ready ready)
    {
        ulong group = peer.Handle.Id.Value;
        if (ready.HardState is { } state)
        {
            loop.Log.Batch.SetHardState(group, new LogHardState(state.Term.Value, state.Vote.Value,
                state.Commit.Value));
        }

        if (ready.Entries.Count > 0)
        {
            loop.Log.Append(peer.Handle.Id, ready.Entries);
        }

        loop.Lists.Entries.Return(ready.Entries);
        if (ready.PersistNumber != 0)
        {
            loop.Log.Add(
                new PersistedReady(peer, ready.PersistNumber, ready.MessagesAfterPersist),
                isUrgent: ready.MustSync || ready.MessagesAfterPersist.Count > 0);
        }

        for (int i = 0; i < ready.Messages.Count; i++)
        {
            loop.Outbox.Send(peer, ready.Messages[i]);
        }

        loop.Lists.Messages.Return(ready.Messages);
        if (ready.CommittedEntries.Count > 0 && peer.Handle.Damage is null)
        {
            IReadOnlyList<ProposalBatch> proposals = loop.Writes.TakeCommitted(peer, ready.CommittedEntries);
            loop.Apply.Post(new CommittedEntries(peer.Applier, ready.CommittedEntries, proposals));
        }

        for (int i = 0; i < ready.ReadStates.Count; i++)
        {
            loop.Reads.OnReadState(peer, ready.ReadStates[i]);
        }
    }
}
