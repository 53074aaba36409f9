// Owns its regions' data: the only writer of their rows, state and outcome rows. It takes committed entries that are
// durable in this store's own log (Cut law), applies many regions into one batch, writes it, and only then answers and
// reports. Entries that change a region itself stand alone in a batch that is synced (Apply law, Truth law).
//
// Invariant: nothing is answered or reported before the batch that holds its effect is in the engine.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

internal sealed partial class ApplyLoop : Pump, IDisposable
{
    /// <summary>
    /// A batch is written when it has grown beyond this, to bound memory; small enough to keep latency even.
    /// </summary>
    private const long BatchBytesTarget = 4 * 1024 * 1024;

    private readonly IEngine _engine;
    private readonly ContentPump _content;
    private readonly ViewLoop _views;
    private readonly WatchLoop _watch;
    private readonly ApplyBatch _batch;
    private readonly int _index;
    private readonly RegionMemory[] _memories;
    private readonly RegionTable _table;
    private readonly GuardedWrite _guarded = new();
    private readonly Action<ApplyDone> _done;
    private readonly Action _answerAll;
    private readonly Mailbox<ApplyWork> _mailbox;
    private readonly List<RegionApplier> _touched = [];
    private readonly List<CommandResult> _results = [];
    private readonly List<(ProposalBatch Proposal, RegionApplier Applier, int FirstResult)> _answers = [];
    private readonly List<ApplyDone> _reports = [];
    private readonly ApplyTurns _turns = new();

    /// <summary>The posts that were taken from the mailbox since the loop last had no backlog.</summary>
    private int _takenCount;

    // Read by metrics and the durability pump.
    private long _commandCount;
    private long _unsyncedBytes;

    // Raised by the raft loop, lowered by this one.
    private long _waitingBytes;
    private int _waitingCount;

    public ApplyLoop(
        int index, ApplyBatch batch, RegionMemory[] memories, RegionTable table, ContentPump content, ViewLoop views,
        WatchLoop watch, Action<ApplyDone> done)
    {
        _content = content;
        _views = views;
        _watch = watch;
        _engine = batch.Engine;
        _batch = batch;
        _index = index;
        _memories = memories;
        _table = table;
        _done = done;
        _answerAll = AnswerAll;

        // Bounded by proposals' credits, and for other entries by ApplyDelays (Queue law).
        _mailbox = new Mailbox<ApplyWork>(this, int.MaxValue);
    }

    public override string Name => _index == 0 ? "apply" : $"apply{_index + 1}";

    /// <summary>Commands applied since start, duplicates and refusals included.</summary>
    public long CommandCount => Volatile.Read(ref _commandCount);

    /// <summary>Bytes written to the engine since the last call of <see cref="TakeUnsyncedBytes"/>.</summary>
    public long UnsyncedBytes => Volatile.Read(ref _unsyncedBytes);

    /// <summary>Bytes of the entries that were posted and are not applied yet.</summary>
    public long WaitingBytes => Volatile.Read(ref _waitingBytes);

    /// <summary>Whether all work that was posted is done and written.</summary>
    public bool IsIdle => Volatile.Read(ref _waitingCount) == 0;

    /// <summary>Mutations beyond puts and deletes, and what became of their writes.</summary>
    public OperationCounts Operations => _guarded.Counts;

    /// <summary>
    /// Hears of every write that was decided, whatever its outcome; set by tests that prove that each was so once.
    /// Called inside the loop.
    /// </summary>
    public Action<AppliedCommand>? Observer { get; set; }

    /// <summary>Hears what a peer held when it applied a comparison; null = it cannot tell.</summary>
    public Action<RegionHandle, LogIndex, ulong?>? Walked { get; set; }

    /// <inheritdoc cref="ApplyBatch.Observer"/>
    public void ObserveEffects(Action<ulong, byte[], byte[]?, byte[]?>? observer) => _batch.Observer = observer;

    public void TakeUnsyncedBytes() => Interlocked.Exchange(ref _unsyncedBytes, 0);

    /// <summary>
    /// Gives the batch back to the engine, which stays open as long as one of its batches is. After the last turn.
    /// </summary>
    public void Dispose() => _batch.Dispose();

    public void Post(ApplyWork work)
    {
        if (work is CommittedEntries entries)
        {
            Interlocked.Add(ref _waitingBytes, entries.Bytes);
        }

        Interlocked.Increment(ref _waitingCount);
        _mailbox.Post(work);
    }

    public override bool RunOnce()
    {
        List<ApplyWork> works = _mailbox.Drain();
        _takenCount += works.Count;
        _turns.Exchange(works);
        if (works.Count == 0)
        {
            return false;
        }

        for (int i = 0; i < works.Count; i++)
        {
            if (i + 1 < works.Count && works[i + 1] is CommittedEntries next)
            {
                next.Applier.Prefetch();
            }

            Run(works[i]);

            // The list outlives the turn, and must not keep the entries.
            works[i] = null!;
            if (_batch.ByteCount >= BatchBytesTarget || Buggify.At("store.apply.batchEarly"))
            {
                WriteBatch();
            }
        }

        WriteBatch();
        if (_turns.Count > 0)
        {
            Wake();
        }
        else
        {
            Interlocked.Add(ref _waitingCount, -_takenCount);
            _takenCount = 0;
        }

        return true;
    }

    /// <summary>The region is that of another loop only behind a barrier.</summary>
    private void CountMemory(RegionApplier region)
    {
        RegionMemory memory = _memories[ApplyLoops.LoopOf(region.Handle.Id, _memories.Length)];
        memory.Count(region);
        if (memory.HasTooManyOutcomes)
        {
            WriteBatch();
            memory.UnloadOutcomes();
        }
    }

    private void Run(ApplyWork work)
    {
        switch (work)
        {
            case CommittedEntries entries:
                Apply(entries);
                CountMemory(entries.Applier);
                Interlocked.Add(ref _waitingBytes, -entries.Bytes);
                break;
            case ApplyPing ping:
                Pass(ping);
                break;
            case UnloadOutcomes unload:
                unload.Applier.Unload();
                break;
            case DestroyPeer destroy:
                Destroy(destroy.Applier, destroy.Life, destroy.Gone);
                break;
            case RetirePeer retire:
                WriteBatch();
                retire.Applier.Retire();
                retire.Then();
                break;
            case DistrustPeer distrust:
                WriteBatch();
                distrust.Applier.Distrust(distrust.Reason, _batch);
                _batch.Write(sync: true);
                break;
            case GiveUpTable table:
                table.Told(GiveUp(table.Table));
                break;
            case RecoverPeer recover:
                WriteBatch();
                RegionChange recovery = recover.Applier.Recover(recover.Start, recover.End, _batch);
                PutInForce(recover.Applier, recovery, isIndependent: false);
                recover.Told(recovery.Refusal);
                break;
            default:
                throw Invariant.Unreachable(work);
        }
    }

    private void Apply(CommittedEntries work)
    {
        RegionApplier applier = work.Applier;
        if (!applier.IsApplying)
        {
            FailFrom(work, 0);
            return;
        }

        if (!applier.InBatch && Buggify.At("store.outcomes.unloaded"))
        {
            applier.Unload();
        }

        int nextProposal = 0;
        for (int i = 0; i < work.Entries.Count; i++)
        {
            Entry entry = work.Entries[i];
            EntryNeeds needs = applier.Check(entry);
            if (needs == EntryNeeds.Stop)
            {
                _reports.Add(new ApplyDone(applier, applier.State.Index, applier.State.Term, 0, applier.StoppedBy));
                FailFrom(work, nextProposal);
                break;
            }

            if (needs == EntryNeeds.Farewell)
            {
                WriteBatch();
                ConfChange.TryDecode(entry.Data.Span, out ConfChange removal);
                RegionDescriptor region = applier.Handle.Descriptor;
                var leaving = new LeavingChange { Before = region, Region = region, Change = removal };
                _done(new ApplyDone(applier, applier.State.Index, applier.State.Term, 0, null, leaving));
                FailFrom(work, nextProposal);
                return;
            }

            applier.Handle.Applying = entry.Index;
            if (needs == EntryNeeds.Alone)
            {
                WriteBatch();
                PutInForce(applier, applier.Change(entry, _batch), isIndependent: i == 0 && work.FollowsFlush);
                continue;
            }

            ProposalBatch? proposal = ProposalOf(work, nextProposal, entry.Index);
            MakeReady(needs, proposal);
            Touch(applier);
            int firstResult = _results.Count;
            if (!TryApply(applier, entry, proposal))
            {
                FailFrom(work, nextProposal);
                return;
            }

            if (needs == EntryNeeds.View)
            {
                Keep(applier, entry, _results[^1].Opened);
            }

            _commandCount += _results.Count - firstResult;
            if (proposal is not null)
            {
                _answers.Add((proposal, applier, firstResult));
                nextProposal++;
            }
        }

        Touch(applier);
    }

    private static ProposalBatch? ProposalOf(CommittedEntries work, int next, LogIndex index) =>
        next < work.Proposals.Count && work.Proposals[next].Index == index ? work.Proposals[next] : null;

    /// <summary>What has gathered is written first where an entry needs that, or where it is large.</summary>
    private void MakeReady(EntryNeeds needs, ProposalBatch? proposal)
    {
        // A costly write has an entry of its own. The responses to earlier writes must not wait for it.
        if (_batch.ByteCount >= BatchBytesTarget || proposal?.Writes[0].Cost >= BatchBytesTarget)
        {
            WriteBatch();
        }

        if (needs == EntryNeeds.Reads && !_batch.IsReadable)
        {
            WriteBatch();
            _batch.MakeReadable();
        }
        else if (needs == EntryNeeds.View && _batch.Count > 0)
        {
            WriteBatch();
        }
    }

    /// <summary>
    /// View law: the region as it is at this entry, before anybody hears that it was applied. Null = it does not take
    /// part in views any more.
    /// </summary>
    private void Keep(RegionApplier applier, in Entry entry, ViewStepResult? opened)
    {
        if (opened is not null)
        {
            OpenView view = RegionCommandCodec.Read(entry.Data.Span).OpenView;
            _views.Open(new RegionView(
                view.ViewId, view.AgeSeconds, applier.Handle.Descriptor, opened, applier.Holds.Count > 0,
                _batch.View()));
        }
    }

    /// <summary>Others apply it, or it is void with its region: a retry finds out which.</summary>
    private static void FailFrom(CommittedEntries work, int proposal)
    {
        foreach (PendingWrite write in work.Proposals.Skip(proposal).SelectMany(static each => each.Writes))
        {
            write.Fail(Errors.PeerGone(work.Applier.Handle));
            write.ReleaseValues();
        }
    }

    private void Destroy(RegionApplier applier, PeerLife life, Epoch gone)
    {
        if (!applier.IsGone)
        {
            WriteBatch();

            // It deletes whatever earlier batches of the region have written.
            PutInForce(applier, applier.Destroy(life, gone, _batch), isIndependent: true);
        }
    }

    /// <summary>
    /// Writes the batch that changes a region, synced, and lets this store know: first the map that requests are routed
    /// by, then the raft loop. Nothing is answered in between. A change that is independent of all batches that a crash
    /// may still lose does not wait for them (Cut law).
    /// </summary>
    private void PutInForce(RegionApplier applier, RegionChange change, bool isIndependent)
    {
        RegionHandle handle = applier.Handle;
        if (change is GoneChange)
        {
            // Read law: before the data goes, so that no view taken from now on is believed.
            handle.IsGone = true;
        }
        else
        {
            applier.WriteState(_batch);
        }

        RegionHandle? absorbed = (change as MergeChange)?.Absorbed;
        if (absorbed is not null)
        {
            absorbed.IsGone = true;
        }

        bool sync = change.Refusal is null && change is not ComparisonChange;
        _batch.Write(sync, ahead: sync && isIndependent);
        foreach (FeedUpdate update in FeedUpdate.Of(applier, change))
        {
            _watch.Post(update);
        }

        if (change is MergeChange)
        {
            // Verdict law: before the neighbour's keys are found here.
            applier.Holds.Publish();
        }

        if (change is ComparisonChange)
        {
            LogIndex index = applier.State.Index;
            _content.Walk(_engine, change.Region, digest => Walked?.Invoke(handle, index, digest));
        }

        if (change is GoneChange)
        {
            _table.Remove(handle.Id);
        }
        else if (change.Refusal is null)
        {
            IReadOnlyList<BornPeer> born = change is SplitChange split ? split.Born : [];
            _table.Change(handle, change.Region, [.. born.Select(static each => each.Applier.Handle)], absorbed);
        }

        // Read law: last, because reads that wait for this index look at the range next.
        applier.Publish();

        _done(new ApplyDone(applier, applier.State.Index, applier.State.Term, 0, null, change));
    }

    private void Touch(RegionApplier applier)
    {
        if (!applier.InBatch)
        {
            applier.InBatch = true;
            _touched.Add(applier);
        }
    }

    private void WriteBatch()
    {
        foreach (RegionApplier applier in _touched)
        {
            applier.WriteState(_batch);
        }

        if (_batch.Count > 0)
        {
            Interlocked.Add(ref _unsyncedBytes, _batch.ByteCount);
        }

        _batch.Write();

        foreach (RegionApplier applier in _touched)
        {
            applier.InBatch = false;
            if (applier.Changes?.Take() is { } update)
            {
                _watch.Post(update);
            }

            applier.Publish();
            if (applier.StoppedBy is null)
            {
                _reports.Add(new ApplyDone(applier, applier.State.Index, applier.State.Term, 0, null));
            }
        }

        _touched.Clear();
        RespondTogether(_answerAll);
        _answers.Clear();
        _results.Clear();
        foreach (ApplyDone report in _reports)
        {
            _done(report);
        }

        _reports.Clear();
        TellGivenUp();
    }

    /// <summary>After this, another loop may use this one's regions, until the next work comes.</summary>
    private void Pass(ApplyPing ping)
    {
        WriteBatch();
        _memories[_index].UnloadOutcomes();
        if (!ping.Pass())
        {
            return;
        }

        if (ping.Then is { } then)
        {
            then();
        }
        else
        {
            _done(new ApplyDone(null, default, default, ping.Number, null));
        }
    }

    private void AnswerAll()
    {
        foreach ((ProposalBatch proposal, RegionApplier applier, int firstResult) in _answers)
        {
            for (int i = 0; i < proposal.Writes.Length; i++)
            {
                Answer(proposal.Writes[i], applier.Handle, _results[firstResult + i]);
                proposal.Writes[i].ReleaseValues();
            }
        }
    }

    private void Answer(PendingWrite write, RegionHandle region, CommandResult result)
    {
        switch (result.Status)
        {
            case CommandStatus.Applied when result.Opened is not null:
                write.Succeed(result.Opened);
                break;
            case CommandStatus.Applied when result.Mode is not null:
                write.Succeed(result.Mode);
                break;
            case CommandStatus.Applied:
                write.Succeed(result.Revision, result.RegionTime, result.Told);
                break;
            case CommandStatus.EpochNotMatch:
                write.Fail(Errors.EpochNotMatch(region));
                break;
            case CommandStatus.KeyNotInRegion:
                write.Fail(Errors.KeyNotInRegion(region, default));
                break;
            case CommandStatus.ReadOnly:
                write.Fail(Protocol.WriteModes.Rejection(result.Mode!.Mode));
                break;
            case CommandStatus.Merging:
                write.Fail(Errors.Merging(region));
                break;
            case CommandStatus.BelowFloor when write.LacksIdentity:
                write.Fail(Errors.Busy("the region's outcome table overflowed while the write waited", 10));
                break;
            case CommandStatus.BelowFloor:
                write.Fail(Errors.StampTooOld(result.Floor, result.RegionTime));
                break;
            case CommandStatus.Damaged:
                write.Fail(Errors.DataDamaged(region));
                break;
            case CommandStatus.BelowMark:
                write.Fail(Errors.Stray());
                break;
            case CommandStatus.KeyHeld:
                write.Fail(Errors.KeyHeld(result.HeldKey, result.Hold!, result.RegionTime));
                break;
            case CommandStatus.TooManyHolds:
                write.Fail(Errors.Busy("transactions hold too many keys of the region", 10));
                break;
            case CommandStatus.Staged:
                write.Fail(Errors.Staged(result.Hold));
                break;
            case CommandStatus.StampAhead:
                write.Fail(Errors.Busy("the transaction's stamp is far ahead of the region's time", 1_000));
                break;
            default:
                throw Invariant.Unreachable(result.Status);
        }
    }
}
