using Kv.Base;
using Kv.Raft;

namespace Kv.Store.Reads;

/// <summary>
/// ReadIndex reads: a fresh id for each attempt, one round for all reads of a region that wait (Read law).
/// </summary>
internal sealed class IndexReads(LoopParts loop)
{
    /// <summary>Doubles twice, or a replica whose rounds take longer than this would never complete a read.</summary>
    private const long AskAgainMs = 500;

    private readonly List<StorePeer> _readers = [];
    private readonly List<ulong> _staleRounds = [];
    private ulong _nextReadId = loop.Context.Self.Incarnation << 40;

    public bool Take(List<ReadRequest> reads)
    {
        foreach (ReadRequest read in reads)
        {
            StorePeer? peer = loop.Peers.Find(read.Region.Id);
            if (peer is null)
            {
                read.Fail(Errors.RegionNotFound(read.Region.Id.Value));
                continue;
            }

            if (peer.Rounds.Waiting.Count == 0)
            {
                _readers.Add(peer);
            }

            peer.Rounds.Waiting.Add(read);
        }

        foreach (StorePeer peer in _readers)
        {
            peer.NoteActive(loop.Now);
            loop.Sleep.Wake(peer);
            StartRound(peer);
        }

        _readers.Clear();
        return reads.Count > 0;
    }

    private void StartRound(StorePeer peer)
    {
        if (peer.Rounds.Waiting.Count == 0)
        {
            return;
        }

        if (!peer.MayRead)
        {
            peer.Rounds.Fail(loop.Healing.RefuseReads(peer));
        }
        else if (!peer.Core.IsLeader)
        {
            FailLeaderReads(peer);
        }

        if (peer.Rounds.Waiting.Count == 0)
        {
            return;
        }

        ulong id = ++_nextReadId;
        if (peer.Core.ReadIndex(id, loop.Now))
        {
            peer.Rounds.Asked.Add(id, new AskedRound(loop.Now, [.. peer.Rounds.Waiting]));
            peer.Rounds.Waiting.Clear();
        }

        loop.Peers.Touch(peer);
    }

    /// <summary>Reads that only a leader may answer are sent on to it.</summary>
    private void FailLeaderReads(StorePeer peer)
    {
        for (int i = peer.Rounds.Waiting.Count - 1; i >= 0; i--)
        {
            ReadRequest read = peer.Rounds.Waiting[i];
            if (!read.AnyPeer)
            {
                read.Fail(Errors.NotLeader(peer.Handle, loop.Stores.Find, maybeApplied: false));
                peer.Rounds.Waiting.RemoveAt(i);
            }
        }
    }

    public void OnReadState(StorePeer peer, ReadState state)
    {
        if (!peer.Rounds.Asked.Remove(state.ReadId, out AskedRound? round))
        {
            return;
        }

        if (state.Refused)
        {
            // Tried again with a fresh id at the next tick, or answered NotLeader there.
            peer.Rounds.Waiting.AddRange(round.Reads);
            return;
        }

        peer.Rounds.Indexed.Add((state.Index, round.AskedAt, round.Reads));
        RunIndexedReads(peer);
    }

    /// <summary>Runs the read when the peer has applied the index. No round shows that it still leads.</summary>
    public void RunWhenApplied(StorePeer peer, LogIndex index, ReadRequest read)
    {
        peer.Rounds.Indexed.Add((index, null, [read]));
        RunIndexedReads(peer);
        if (peer.Rounds.Indexed.Count > 0)
        {
            loop.Peers.Touch(peer);
        }
    }

    public void RunIndexedReads(StorePeer peer)
    {
        LogIndex applied = peer.Handle.Applied;
        for (int i = peer.Rounds.Indexed.Count - 1; i >= 0; i--)
        {
            (LogIndex index, Instant? askedAt, List<ReadRequest> reads) = peer.Rounds.Indexed[i];
            if (index > applied)
            {
                continue;
            }

            if (askedAt is not null && (peer.Handle.FreshAsOf is not { } asOf || askedAt > asOf))
            {
                peer.Handle.FreshAsOf = askedAt;
            }

            foreach (ReadRequest read in reads)
            {
                read.Confirmed = true;
                read.Sink.Times?.Confirmed = loop.Now;
                if (read.Then is { } then)
                {
                    then();
                }
                else if (!loop.ReadLoops.TryPost(read))
                {
                    read.Fail(Errors.Busy("too many reads wait", 50));
                }
            }

            peer.Rounds.Indexed.RemoveAt(i);
        }

        if (peer.Rounds.Waiting.Count > 0 && peer.Core.CommittedInOwnTerm)
        {
            StartRound(peer);
        }
    }

    public void Tick(StorePeer peer)
    {
        ExpireReads(peer.Rounds.Waiting);
        foreach ((_, _, List<ReadRequest> reads) in peer.Rounds.Indexed)
        {
            ExpireReads(reads);
        }

        if (peer.Rounds.Asked.Count > 0)
        {
            _staleRounds.Clear();
            foreach ((ulong id, AskedRound round) in peer.Rounds.Asked)
            {
                ExpireReads(round.Reads);
                if (round.Reads.Count == 0 || IsOverdue(round) || Buggify.At("store.read.askAgain"))
                {
                    round.Reads.ForEach(static read => read.UnansweredCount++);
                    _staleRounds.Add(id);
                }
            }

            foreach (ulong id in _staleRounds)
            {
                peer.Rounds.Asked.Remove(id, out AskedRound? round);
                peer.Rounds.Waiting.AddRange(round!.Reads);
            }
        }

        StartRound(peer);
    }

    private bool IsOverdue(AskedRound round) => loop.Now.MsSince(round.AskedAt)
        >= AskAgainMs << Math.Min(round.Reads.Max(static read => read.UnansweredCount), 2);

    private void ExpireReads(List<ReadRequest> reads)
    {
        for (int i = reads.Count - 1; i >= 0; i--)
        {
            if (reads[i].Deadline <= loop.Now)
            {
                reads[i].Fail(Errors.Expired(maybeApplied: false));
                reads.RemoveAt(i);
            }
        }
    }
}
