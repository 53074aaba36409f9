using Kv.Base;
using Kv.Protocol.V1;
using Kv.Raft;

namespace Kv.Store.Views;

/// <summary>
/// What a region's leader does while a view opens (View law): it proposes no write until all regions stand still,
/// and then checks that it has not. The pause is before the entry that opens the view, or after it.
/// </summary>
internal sealed class ViewOpenings(LoopParts loop)
{
    /// <summary>Writes that have waited for so long have their turn before another view opens.</summary>
    private const int WaitedMsMax = 1_000;

    private readonly HashSet<StorePeer> _paused = [];
    private readonly EndedViews _ended = new();
    private long _pausedNanoseconds;

    /// <summary>How long regions led here stood still for views, all together.</summary>
    public long PausedMs => Volatile.Read(ref _pausedNanoseconds) / 1_000_000;

    /// <summary>Why the region may not pause or open now; null = it may.</summary>
    public RegionError? WhyNot(StorePeer peer, ViewStep step)
    {
        if (_ended.Contains(step.ViewId))
        {
            return Errors.ViewLost(peer.Handle.Id);
        }

        if (FollowsPause(step))
        {
            return IsStill(peer, step)
                ? null
                : Errors.Busy($"region {peer.Handle.Id} was written to since its pause, or has another leader", 20);
        }

        return peer.Writes.Gathered.Count > 0 && loop.Now.MsSince(peer.Writes.GatheringSince) >= WaitedMsMax
            ? Errors.Busy($"writes of region {peer.Handle.Id} have waited for other views", 20)
            : null;
    }

    /// <summary>
    /// Pauses the writes, and answers with the end of the log when that is applied. An earlier answer would let a read
    /// miss a write of the view after a later write to another region has been acknowledged.
    /// </summary>
    public void Pause(ReadRequest read, ViewStep step)
    {
        StorePeer? peer = loop.Peers.Find(read.Region.Id);
        if (peer is not { Core.IsLeader: true })
        {
            read.Fail(Errors.NotLeader(read.Region, loop.Stores.Find, maybeApplied: false));
            return;
        }

        if (WhyNot(peer, step) is { } rejection)
        {
            read.Fail(rejection);
            return;
        }

        BeginPause(peer, step);
        var end = new ViewStepResult { Index = peer.Core.LastIndex.Value, Term = peer.Core.Term.Value };
        read.Then = () => Answer(read, end);
        loop.Reads.RunWhenApplied(peer, peer.Core.LastIndex, read);
    }

    /// <summary>The entry that opens a view was proposed.</summary>
    public void OnProposed(StorePeer peer, ViewStep step, ProposeResult place)
    {
        peer.Pause.NoteEntryWithoutRows(place.Index, place.Term);
        if (FollowsPause(step))
        {
            peer.Pause.End(step.ViewId, loop.Now);
        }
        else
        {
            BeginPause(peer, step);
        }
    }

    /// <summary>
    /// Answers whether nothing was written since the view of the region was opened, which ends its pause. The read
    /// stands for the question: without a lease a round has to show that no other leader wrote anything.
    /// </summary>
    public void Confirm(ReadRequest read, ViewStep step)
    {
        StorePeer? peer = loop.Peers.Find(read.Region.Id);
        if (peer is null || !IsStill(peer, step))
        {
            Answer(peer, read, step, isConfirmed: false);
        }
        else if (peer.Handle.Gate?.Term == peer.Core.Term && ReadCheck.HasLease(peer.Handle, loop.Context.Clock))
        {
            Answer(peer, read, step, isConfirmed: true);
        }
        else
        {
            read.Then = () => Answer(peer, read, step, IsStill(peer, step));
            loop.Reads.Take([read]);
        }
    }

    /// <summary>Nobody opens the view any more.</summary>
    public void End(ulong view)
    {
        _ended.Add(view);
        foreach (StorePeer peer in _paused)
        {
            peer.Pause.End(view, loop.Now);
        }
    }

    public void Tick() => _paused.RemoveWhere(peer =>
    {
        bool isOver = !peer.Pause.IsOn(loop.Now);
        if (isOver)
        {
            Count(peer.Pause);
        }

        return isOver;
    });

    private static bool FollowsPause(ViewStep step) => step is { Kind: ViewStepKind.Open, Term: not 0 };

    private void BeginPause(StorePeer peer, ViewStep step)
    {
        if (!_paused.Add(peer) && !peer.Pause.IsOn(loop.Now))
        {
            Count(peer.Pause);
        }

        peer.Pause.Begin(step.ViewId, loop.Now, loop.Now.PlusMs(step.PauseMs));
    }

    private void Count(WritePause pause) => Volatile.Write(
        ref _pausedNanoseconds, _pausedNanoseconds + pause.Until.Nanoseconds - pause.Since.Nanoseconds);

    private static bool IsStill(StorePeer peer, ViewStep step) => peer.Core.IsLeader && !peer.IsBuried
        && peer.Core.Term.Value == step.Term
        && peer.Pause.IsLast(new LogIndex(step.Index), new Term(step.Term), peer.Core.LastIndex);

    private void Answer(StorePeer? peer, ReadRequest read, ViewStep step, bool isConfirmed)
    {
        peer?.Pause.End(step.ViewId, loop.Now);
        Answer(read, new ViewStepResult { Confirmed = isConfirmed });
    }

    private static void Answer(ReadRequest read, ViewStepResult result) =>
        read.Sink.OnResponse(new Response { Id = read.RequestId, RegionTime = read.Region.RegionTime, View = result });
}
