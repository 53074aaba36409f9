// Owns what a follower does with its leader's log. Invariants:
//   an entry that agrees with the leader's is never cut, however old the append;
//   the commit rises only to what this append is known to cover;
//   what is acknowledged as held is durable first (Output); what is acknowledged as heard renews the promise (Lease
//   law).
using Kv.Base;

namespace Kv.Raft;

internal sealed class Following(PeerCore core)
{
    /// <summary>
    /// What shows that this peer or its leader has lost a part of its log; null = nothing does. Such a peer must be
    /// taken out: whatever it acknowledged or voted for counts no more.
    /// </summary>
    public string? Contradiction { get; private set; }

    public void OnAppend(in Message message, Instant now)
    {
        if (!FollowLeader(message, now))
        {
            return;
        }

        if (message.LogIndex < core.Log.Committed)
        {
            // An old append; everything up to the commit agrees with every leader, unless one of the two has lost a
            // part of its log. Sent again for the lease's sake.
            if (AgreesWithCommitted(message))
            {
                AcknowledgeAppend(message, core.Log.Committed);
            }

            return;
        }

        if (!core.Log.Matches(message.LogIndex, message.LogTerm))
        {
            RejectAppend(message);
            return;
        }

        int skip = FirstNewEntry(message.Entries);
        if (skip < message.Entries.Count)
        {
            if (message.Entries[skip].Index <= core.Log.Committed)
            {
                Contradict(message, message.Entries[skip].Index, message.Entries[skip].Term);
                return;
            }

            core.Log.Append(message.Entries, skip);
        }

        LogIndex lastNew = message.LogIndex + (ulong)message.Entries.Count;
        core.Log.CommitTo(LogIndex.Min(message.Commit, lastNew));
        AcknowledgeAppend(message, lastNew);
    }

    public void OnHeartbeat(in Message message, Instant now)
    {
        if (!FollowLeader(message, now))
        {
            return;
        }

        if (message.Commit > core.Log.LastIndex)
        {
            // What a peer said it held it had durably.
            core.NoteDropped();
            Contradiction ??= $"its leader knows it to have held entry {message.Commit}, and its log ends at "
                + $"{core.Log.LastIndex}";
            return;
        }

        core.Log.CommitTo(message.Commit);
        core.Output.SendClaim(new Message
        {
            Kind = MessageKind.HeartbeatResponse,
            From = core.Id,
            To = message.From,
            Term = core.Term,
            ReadId = message.ReadId,
            SentAt = message.SentAt,
            LogIndex = core.Log.Persisted,
            Commit = core.Log.Committed,
        });
    }

    public void OnSnapshot(in Message message, Instant now)
    {
        if (!FollowLeader(message, now))
        {
            return;
        }

        SnapshotMeta snapshot = message.Snapshot!;
        if (snapshot.Index <= core.Log.Committed)
        {
            // Older than what is here: only say where this log stands.
            AcknowledgeAppend(message, core.Log.Committed);
            return;
        }

        if (core.Log.Matches(snapshot.Index, snapshot.Term))
        {
            // The log holds all of it: no need to install, only to commit.
            core.Log.CommitTo(snapshot.Index);
            AcknowledgeAppend(message, snapshot.Index);
            return;
        }

        if (!Names(snapshot.Conf, core.Id))
        {
            core.NoteDropped();
            return;
        }

        core.Log.Restore(snapshot);
        core.Output.ForgetApplyPages();
        AcknowledgeAppend(message, snapshot.Index);
    }

    /// <summary>The sender leads in this term: follow it and renew the promise. False = impossible, dropped.</summary>
    private bool FollowLeader(in Message message, Instant now)
    {
        if (core.IsLeader || (!core.Leader.IsNone && core.Leader != message.From))
        {
            // Two leaders in one term cannot be; whoever sent this is not to be believed.
            core.NoteDropped();
            return false;
        }

        core.Election.Follow(message.From);
        core.Lease.RenewPromise(now);
        return true;
    }

    private bool AgreesWithCommitted(in Message message)
    {
        if (!Agrees(message.LogIndex, message.LogTerm))
        {
            Contradict(message, message.LogIndex, message.LogTerm);
            return false;
        }

        foreach (Entry entry in message.Entries)
        {
            if (entry.Index > core.Log.Committed)
            {
                break;
            }

            if (!Agrees(entry.Index, entry.Term))
            {
                Contradict(message, entry.Index, entry.Term);
                return false;
            }
        }

        return true;

        // What was cut from the log was applied, and agreed then.
        bool Agrees(LogIndex index, Term term) => !core.Log.TryTermAt(index, out Term own) || own == term;
    }

    /// <summary>
    /// No leader contradicts what is committed here, unless a majority has lost it: nothing of the message is believed.
    /// </summary>
    private void Contradict(in Message message, LogIndex index, Term term)
    {
        core.Log.TryTermAt(index, out Term own);
        core.NoteDropped();
        Contradiction ??= $"entry {index} is committed here in term {own}, and peer {message.From}, which leads in "
            + $"term {message.Term}, has it in term {term}";
    }

    /// <summary>The first entry that is not already in the log with the same term; the count when all are.</summary>
    private int FirstNewEntry(IReadOnlyList<Entry> entries)
    {
        int at = 0;
        while (at < entries.Count && core.Log.Matches(entries[at].Index, entries[at].Term))
        {
            at++;
        }

        return at;
    }

    private void AcknowledgeAppend(in Message message, LogIndex held)
    {
        Invariant.Require(held <= core.Log.LastIndex);
        core.Output.SendAfterPersist(new Message
        {
            Kind = MessageKind.AppendResponse,
            From = core.Id,
            To = message.From,
            Term = core.Term,
            LogIndex = held,
            SentAt = message.SentAt,
            Commit = core.Log.Committed,
        });
    }

    private void RejectAppend(in Message message)
    {
        LogIndex hint = LogIndex.Min(message.LogIndex, core.Log.LastIndex);
        (LogIndex hintIndex, Term hintTerm) = core.Log.FindConflictByTerm(hint, message.LogTerm);
        core.Output.SendClaim(core.NewMessage(MessageKind.AppendResponse, message.From) with
        {
            Reject = true,
            LogIndex = message.LogIndex,
            RejectHint = hintIndex,
            LogTerm = hintTerm,
            SentAt = message.SentAt,
            Commit = core.Log.Committed,
        });
    }

    public static bool Names(ConfState conf, PeerId peer) =>
        conf.Voters.Contains(peer) || conf.VotersOutgoing.Contains(peer) || conf.Learners.Contains(peer)
        || conf.LearnersNext.Contains(peer);
}
