using Kv.Base;
using Kv.Protocol.V1;
using Kv.Raft;

namespace Kv.Store.Peers;

/// <summary>Writes of one region on their way through this store: first they gather, then they are entries.</summary>
internal sealed class ProposalQueue
{
    /// <summary>A smaller write costs less to replicate again than to search for.</summary>
    private const int RetryBytesMin = 4 * 1024;

    /// <summary>Callers rarely retry sooner, so a region that commits in time searches nothing.</summary>
    private const int RetryAfterMsMin = 250;

    /// <summary>Retries are of the oldest writes, and a region without a quorum may have many thousands.</summary>
    private const int RetryLooksMax = 1_024;

    /// <summary>Writes that gather to become entries.</summary>
    public List<PendingWrite> Gathered { get; } = new(4);

    public long GatheredBytes { get; private set; }

    /// <summary>When the first of <see cref="Gathered"/> came.</summary>
    public Instant GatheringSince { get; private set; }

    /// <summary>Entries proposed here and not yet applied, by rising index.</summary>
    public Queue<ProposalBatch> Proposed { get; } = new(4);

    /// <summary>Decides whose ranges are being checked, until they are proposed; null = there never was one.</summary>
    public List<PendingWrite>? Checking { get; set; }

    /// <summary>Newest region time that this leader put into an entry.</summary>
    public ulong Time { get; private set; }

    /// <summary>What the newest committed entry took.</summary>
    public long CommitMs { get; set; }

    /// <summary>An idle region tries any write, which shows how long a commit takes now (Deadline law).</summary>
    public bool CanCommit(PendingWrite write, Instant now) =>
        write.IsUrgent || Proposed.Count == 0 || write.Deadline.MsSince(now) > CommitMs;

    /// <summary>True = it is the first one.</summary>
    public bool Gather(PendingWrite write, Instant now)
    {
        bool isFirst = Gathered.Count == 0;
        if (isFirst)
        {
            GatheringSince = now;
        }

        Gathered.Add(write);
        GatheredBytes += write.Command.Count;
        return isFirst;
    }

    /// <summary>True = the write is a retry of one that is still being replicated (Silence law).</summary>
    public bool TryJoinEarlierAttempt(PendingWrite write, Instant now)
    {
        if (write.Command.Count < RetryBytesMin && !Buggify.At("store.retry.small"))
        {
            return false;
        }

        int looks = 0;
        foreach (ProposalBatch proposal in Proposed)
        {
            if (now.MsSince(proposal.Proposed) < RetryAfterMsMin || looks >= RetryLooksMax)
            {
                break;
            }

            looks += proposal.Writes.Length;
            foreach (PendingWrite earlier in proposal.Writes)
            {
                if (earlier.TryAddRetry(write))
                {
                    return true;
                }
            }
        }

        return false;
    }

    public void ClearGathered()
    {
        Gathered.Clear();
        GatheredBytes = 0;
    }

    public void NoteTime(ulong time) => Time = time;

    /// <summary>This store's log holds the entries up to <paramref name="persisted"/> durably.</summary>
    public void NoteSynced(LogIndex persisted, Instant now)
    {
        foreach (ProposalBatch proposal in Proposed)
        {
            if (proposal.Synced == Instant.Zero && proposal.Index <= persisted)
            {
                proposal.Synced = now;
            }
        }
    }

    /// <summary>The proposals whose entries are among these committed ones, in order.</summary>
    public IReadOnlyList<ProposalBatch> TakeCommitted(IReadOnlyList<Entry> committed)
    {
        if (Proposed.Count == 0)
        {
            return [];
        }

        ProposalBatch first = Proposed.Peek();
        if (committed is [var only] && (first.Index, first.Term) == (only.Index, only.Term))
        {
            return [Proposed.Dequeue()];
        }

        var taken = new List<ProposalBatch>(Math.Min(committed.Count, Proposed.Count));
        for (int i = 0; i < committed.Count; i++)
        {
            Entry entry = committed[i];
            while (Proposed.TryPeek(out ProposalBatch? proposal) && proposal.Index <= entry.Index)
            {
                Proposed.Dequeue();
                if (proposal.Index == entry.Index && proposal.Term == entry.Term)
                {
                    taken.Add(proposal);
                }
                else
                {
                    // Another entry has this place for good: what was proposed here did not and will not happen.
                    Fail(proposal, static () => Errors.Busy("another leader's entry took the write's place", 1));
                }
            }
        }

        return taken;
    }

    /// <summary>
    /// Leadership is gone: the entries may still be committed by the next leader. Nobody waits for that; the writers
    /// retry with the same identity and get the first outcome (Once law).
    /// </summary>
    public void Abandon(Func<RegionError> error)
    {
        while (Proposed.TryDequeue(out ProposalBatch? proposal))
        {
            Fail(proposal, error);
        }
    }

    /// <summary>Writes whose caller has stopped waiting: after proposal their outcome is in doubt (Wire law).</summary>
    public void Expire(Instant now)
    {
        foreach (ProposalBatch proposal in Proposed)
        {
            bool any = false;
            foreach (PendingWrite write in proposal.Writes)
            {
                if (!write.IsAnswered && write.Deadline <= now)
                {
                    write.Fail(Errors.Expired(maybeApplied: true));
                    any = true;
                }
            }

            if (!any)
            {
                break;
            }
        }
    }

    private static void Fail(ProposalBatch proposal, Func<RegionError> error)
    {
        foreach (PendingWrite write in proposal.Writes)
        {
            write.Fail(error());
        }
    }
}
