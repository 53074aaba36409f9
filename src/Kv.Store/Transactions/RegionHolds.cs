// Owns what transactions hold in one region as apply knows it, and how their steps are applied (Verdict law). Retries
// are answered by the first outcome before anything else is looked at; whoever finds a key held leaves no outcome and
// comes again.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

/// <summary>Belongs to the region's applier, and costs others a look whether there is anything.</summary>
internal sealed partial class RegionHolds(RegionApplier owner)
{
    /// <summary>Most keys of a region that transactions have marked at a time; further ones wait.</summary>
    public const int MarkedKeysMax = 10_000;

    /// <summary>The same for the steps of <see cref="EntryCodec.RoomyStepVersion"/>.</summary>
    public const int RoomyMarkedKeysMax = 40_000;

    // Null = the region has had none since this peer was loaded.
    private HoldTable? _marks;
    private bool _marksChanged;

    /// <summary>Marked keys.</summary>
    public int Count => _marks?.Count ?? 0;

    /// <summary>Whether a transaction would change keys here if it committed.</summary>
    public bool HasWriteIntents => _marks?.Writers().Any() == true;

    /// <inheritdoc cref="HoldTable.MemoryBytes"/>
    public long MemoryBytes => _marks?.MemoryBytes ?? 0;

    /// <summary>Reads what transactions have left in the region. Before anybody sees the peer.</summary>
    public void Load(IEngineReader engine)
    {
        // After a snapshot, the raft loop reads while apply may drop a table of other regions.
        Set(TableDroppedException.Repeat(() => HoldTable.Load(engine, owner.Handle.Descriptor)));
        Publish();
    }

    /// <summary>Lets readers see the intents of a batch before it is written, beside those that it resolves.</summary>
    public void Announce()
    {
        if (_marksChanged)
        {
            HoldSet present = owner.Handle.Holds ?? new HoldSet([], []);
            owner.Handle.Holds = present.WithNext(_marks!.ToSet());
        }
    }

    /// <summary>Lets readers see the holds that are in the engine by now.</summary>
    public void Publish()
    {
        if (_marksChanged)
        {
            _marksChanged = false;
            owner.Handle.Holds = owner.Handle.Holds?.Next ?? _marks!.ToSet();
        }
    }

    /// <summary>The region is, or has become, this one: of these tables it takes what lies in their regions.</summary>
    public void Take(params ReadOnlySpan<(RegionHolds Holds, RegionDescriptor Region)> parts)
    {
        var tables = new (HoldTable?, RegionDescriptor)[parts.Length];
        for (int i = 0; i < parts.Length; i++)
        {
            tables[i] = (parts[i].Holds._marks, parts[i].Region);
        }

        Set(HoldTable.Join(tables));
    }

    /// <summary>Before the parts of a split take their marks. The batch is empty, and cannot be read through.</summary>
    public void CutRanges(IReadOnlyList<RegionDescriptor> parts, ApplyBatch batch)
    {
        foreach ((byte[] key, List<Hold> ranges) in RangeCuts.Of(_marks?.Ranges ?? [], parts))
        {
            byte[]? beside = batch.Engine.Get(ColumnFamily.Aux, key);
            ReadOnlySpan<byte> stored = AuxRecord.ReadMarks(beside);
            KeyMarks marks = stored.IsEmpty ? new KeyMarks([], []) : KeyMarks.Decode(stored);
            WriteMarks(key, marks.WithRanges([.. ranges]), beside, AuxRecord.ReadExpiry(beside), batch);
        }
    }

    /// <summary>Null = the region has none.</summary>
    private void Set(HoldTable? marks)
    {
        if (marks is not null || _marks is not null)
        {
            _marks = marks ?? new HoldTable();
            _marksChanged = true;
        }
    }

    /// <summary>
    /// What a view needs to know: which transactions would change keys of the region, and which have taken effect.
    /// </summary>
    public void Tell(ViewStepResult opened)
    {
        if (Count > 0)
        {
            opened.Holds.AddRange(_marks!.Writers().Select(static hold => new ViewHold
            {
                Transaction = hold.Transaction.ToMessage(),
                Anchor = Google.Protobuf.ByteString.CopyFrom(KeySpace.ToUser(hold.Anchor)),
            }));
            opened.Verdicts.AddRange(_marks.Decided().Select(static one => one.ToMessage()));
        }
    }

    /// <summary>Applies a step of a transaction.</summary>
    public CommandResult Apply(
        scoped ref CommandReader command, LogIndex index, ApplyBatch batch, GuardedWrite guarded)
    {
        RegionDescriptor descriptor = owner.Handle.Descriptor;
        CommandStep step = command.Step;
        try
        {
            return step.Kind switch
            {
                StepKind.Hold or StepKind.Decide => HoldOrDecide(ref command, descriptor, index, batch, guarded),
                StepKind.Ask => Ask(step, command.Options, descriptor, index),
                StepKind.Settle => Settle(command.Identity, step, index, batch),
                StepKind.Probe => Probe(command.Identity, step, descriptor, index),
                StepKind.Conclude => Conclude(step, descriptor, index, batch),
                StepKind.Forget => Forget(step.Transaction, batch),
                _ => throw Invariant.Unreachable(step.Kind),
            };
        }
        catch (EngineDamagedException) when (DataDamage.IsOnlyCopy(descriptor))
        {
            return new CommandResult(CommandStatus.Damaged, owner.State.Revision, 0, owner.State.RegionTime);
        }
    }

    private CommandResult HoldOrDecide(
        scoped ref CommandReader command, RegionDescriptor descriptor, LogIndex index, ApplyBatch batch,
        GuardedWrite guarded)
    {
        CommandIdentity identity = command.Identity;
        CommandStep step = command.Step;

        // 0.2.0 logs the flag of a plain Decide as its client has sent it, and ignores it (Apply law).
        step.Committed &=
            (step.Transaction.Session, step.Transaction.Sequence) != (identity.Session, identity.Sequence);
        bool holds = step.Kind == StepKind.Hold;
        CommandSpan span = command.MutationCount > 0
            ? CommandSpan.Of(command, descriptor)
            : new() { First = step.Anchor, Last = step.Anchor, IsInRegion = descriptor.Contains(step.Anchor) };
        if (!span.IsInRegion)
        {
            return new CommandResult(CommandStatus.KeyNotInRegion, 0, 0, owner.State.RegionTime);
        }

        if ((owner.Known(identity, span.First, staysAhead: !holds) ?? owner.WhyNot(command, holds)) is { } refused)
        {
            return refused;
        }

        if (IsTooMany(command))
        {
            return new CommandResult(CommandStatus.TooManyHolds, 0, 0, owner.State.RegionTime);
        }

        ulong revision = owner.RaiseRevision();
        (SessionId session, ulong sequence, ulong stamp) = step.Transaction;
        var once = new CommandIdentity(session, sequence, stamp == 0 ? owner.State.StampTime : stamp, 0);
        WriteResult told;
        if (holds)
        {
            told = IsTooLateToStage(step) ? Aborted() : Hold(ref command, revision, batch, guarded);
        }
        else if (step.CommitsOnce && owner.Known(once, span.Last, staysAhead: true) is not null)
        {
            // Only the last key is in the Decide of every copy, whatever the regions were (Once law).
            told = new WriteResult { Revision = revision, Outcome = WriteOutcome.ConditionFailed };
        }
        else
        {
            // Read first: damage has to show before anything takes effect.
            byte[] anchor = span.First.ToArray();
            batch.Read(ColumnFamily.Aux, anchor);
            told = guarded.Execute(ref command, revision, owner.State.RegionTime, batch);
            if (told.Outcome == WriteOutcome.Applied && step.CommitsOnce)
            {
                owner.Remember(once, index, new CommandSpan { First = span.Last, Last = span.Last }, told: null);
                step.Transaction = new TransactionIdentity(identity.Session, identity.Sequence, identity.Stamp);
            }

            if (told.Outcome == WriteOutcome.Applied && !step.Spans.IsEmpty)
            {
                var verdict = new Verdict(step.Transaction, owner.State.RegionTime, step.Spans.ToArray());
                Mark(anchor, KeyMarks.With(ReadMarks(anchor, batch), verdict), batch);
            }
        }

        return owner.Remember(identity, index, span, told, guarded);
    }

    private bool IsTooMany(CommandReader command)
    {
        int keyCount = Count + command.MutationCount;
        int added = 0;
        while (command.Version >= EntryCodec.RangeVersion && command.TryRead(out CommandMutation mutation))
        {
            added += mutation.Kind == MutationKind.CheckRange ? 1 : 0;
        }

        return (command.MutationCount > 0 && keyCount > (command.IsRoomy ? RoomyMarkedKeysMax : MarkedKeysMax))
            || (added > 0 && added + _marks?.Ranges.Count > RangeIntent.CountMax);
    }

    /// <summary>
    /// What the mutations make of their keys stays beside them. Keys that are only checked are shared with others.
    /// </summary>
    private WriteResult Hold(
        scoped ref CommandReader command, ulong revision, ApplyBatch batch, GuardedWrite guarded)
    {
        CommandReader again = command;
        CommandStep step = command.Step;
        byte[] anchor = step.Anchor.ToArray();
        WriteResult told = guarded.Evaluate(ref command, revision, owner.State.RegionTime, batch);
        if (told.Outcome != WriteOutcome.Applied)
        {
            return told;
        }

        // All keys are read before any is marked: damage has to show before anything takes effect.
        var kinds = new SortedDictionary<byte[], HoldKind>(KeyOrder.Instance);
        List<RangeIntent>? ranges = null;
        var shared = new Hold(step.Transaction, anchor, owner.State.RegionTime, step.PatienceMs, HoldKind.Shared, []);
        while (again.TryRead(out CommandMutation mutation))
        {
            byte[] key = mutation.Key.ToArray();
            if (mutation.Kind == MutationKind.CheckRange)
            {
                batch.Read(ColumnFamily.Aux, key);
                (ranges ??= []).Add(new RangeIntent(key, shared with { End = mutation.End.ToArray() }));
            }
            else if (!kinds.ContainsKey(key))
            {
                kinds.Add(key, KindOf(key, batch, guarded));
            }
        }

        foreach ((byte[] key, HoldKind kind) in kinds)
        {
            guarded.TryFindEffect(key, out byte[]? stored);
            byte[]? staged = step.Stages && key.AsSpan().SequenceEqual(anchor) ? step.Spans.ToArray() : null;
            Hold hold = shared with { Kind = kind, Stored = stored ?? [], Staged = staged };
            Mark(key, KeyMarks.With(ReadMarks(key, batch), hold), batch);
        }

        for (int i = 0; i < ranges?.Count; i++)
        {
            Mark(ranges[i].Start, KeyMarks.With(ReadMarks(ranges[i].Start, batch), ranges[i].Hold), batch);
        }

        return told;
    }

    private static HoldKind KindOf(byte[] key, ApplyBatch batch, GuardedWrite guarded)
    {
        if (guarded.TryFindEffect(key, out byte[]? stored))
        {
            return stored is null ? HoldKind.Delete : HoldKind.Put;
        }

        return Ends(batch.Peek(key)) ? HoldKind.SharedUntilEnd : HoldKind.Shared;
    }

    /// <summary>
    /// Whoever met a hold asks here. The verdict counts first, then the outcome that is remembered. Where there is
    /// neither, "aborted" becomes the outcome, so that a Decide which is still under way comes too late.
    /// </summary>
    private CommandResult Ask(
        scoped CommandStep step, OutcomeOptions options, RegionDescriptor descriptor, LogIndex index)
    {
        if (!descriptor.Contains(step.Anchor))
        {
            return new CommandResult(CommandStatus.KeyNotInRegion, 0, 0, owner.State.RegionTime);
        }

        TransactionIdentity transaction = step.Transaction;
        if (_marks?.VerdictOn(transaction) is { } found)
        {
            var committed = new WriteResult { Revision = owner.State.Revision };
            KeySpans.Decode(found.Spans, committed.Spans);
            return new CommandResult(CommandStatus.Applied, owner.State.Revision, 0, owner.State.RegionTime, committed);
        }

        if (FindStaged(step) is { } staged)
        {
            return new CommandResult(CommandStatus.Staged, 0, 0, owner.State.RegionTime) { Hold = staged };
        }

        CommandIdentity identity = IdentityOf(transaction);
        if (owner.Known(identity, step.Anchor, staysAhead: true) is { } known)
        {
            return known;
        }

        owner.RaiseRevision();
        var span = new CommandSpan { First = step.Anchor, Last = step.Anchor };
        bool hasFailure = options.HasFlag(OutcomeOptions.Stored) && !step.Spans.IsEmpty;
        WriteResult outcome = hasFailure ? RememberedResult.Restore(step.Spans, owner.State.Revision) : Aborted();
        return owner.Remember(identity, index, span, outcome);
    }

    /// <summary>
    /// Puts what is held into its place under a new revision, or lets go of it. Only the holds count, so it may come
    /// again. With the identity of a hold, that one is not executed any more, should it come later.
    /// </summary>
    private CommandResult Settle(
        CommandIdentity hold, scoped CommandStep step, LogIndex index, ApplyBatch batch)
    {
        owner.RaiseRevision();
        Resolve(step.Transaction, step.Committed, batch);
        if (hold.Sequence > 0)
        {
            var reader = new SpanReader(step.Spans);
            var span = new CommandSpan { First = reader.ReadBytes(), Last = reader.ReadBytes(), EndsBeforeLast = true };
            if (owner.Known(hold, span.First, staysAhead: false) is null)
            {
                owner.Remember(hold, index, span, Aborted());
            }
        }

        return new CommandResult(CommandStatus.Applied, owner.State.Revision, 0, owner.State.RegionTime);
    }

    private void Resolve(TransactionIdentity transaction, bool committed, ApplyBatch batch)
    {
        foreach (byte[] key in _marks?.KeysOf(transaction) ?? [])
        {
            KeyMarks marks = ReadMarks(key, batch)!;
            Hold? own = marks.Holds.FirstOrDefault(each => each.Transaction == transaction);
            Mark(key, marks.WithoutHolds(transaction), batch, committed ? own : null);
        }

        Invariant.Require(_marks?.KeysOf(transaction) is null or []);
    }

    private CommandResult Forget(TransactionIdentity transaction, ApplyBatch batch)
    {
        if (_marks?.AnchorOf(transaction) is { } anchor)
        {
            Mark(anchor, ReadMarks(anchor, batch)!.WithoutVerdict(transaction), batch);
        }

        return new CommandResult(CommandStatus.Applied, owner.State.Revision, 0, owner.State.RegionTime);
    }

    private WriteResult Aborted() =>
        new() { Revision = owner.State.Revision, Outcome = WriteOutcome.TransactionAborted };

    /// <summary>The marks of a key with the values of its holds, which only aux has (Memory law).</summary>
    private KeyMarks? ReadMarks(byte[] key, ApplyBatch batch)
    {
        KeyMarks? marks = _marks?.Find(key);
        return marks?.HasValues == true
            ? KeyMarks.Decode(AuxRecord.ReadMarks(batch.Read(ColumnFamily.Aux, key)))
            : marks;
    }

    /// <summary>Replaces the marks of a key; what a hold that is settled has put becomes its value.</summary>
    private void Mark(byte[] key, KeyMarks? marks, ApplyBatch batch, Hold? settled = null)
    {
        byte[]? beside = batch.Read(ColumnFamily.Aux, key);
        ulong noted = AuxRecord.ReadExpiry(beside);
        if (settled?.Kind == HoldKind.Put)
        {
            ReadOnlySpan<byte> value = StoredValue.Read(settled.Stored, out _, out ulong expiry);
            batch.Put(ColumnFamily.Data, key, StoredValue.Of(owner.State.Revision, value, expiry));
            if (expiry > 0 && (expiry & StoredValue.Lease) == 0)
            {
                noted = expiry;
                batch.HintExpiry(key, expiry, isLease: false);
            }
        }
        else if (settled?.Kind == HoldKind.Delete)
        {
            batch.Delete(ColumnFamily.Data, key);
        }

        WriteMarks(key, marks, beside, noted, batch);
    }

    private void WriteMarks(byte[] key, KeyMarks? marks, byte[]? beside, ulong noted, ApplyBatch batch)
    {
        DeleteNote note = AuxRecord.ReadNote(beside);
        if (AuxRecord.Of(AuxRecord.ReadSequence(beside), noted, marks?.Encode(), note) is { } record)
        {
            batch.Put(ColumnFamily.Aux, key, record);
        }
        else
        {
            batch.Delete(ColumnFamily.Aux, key);
        }

        _marks ??= new HoldTable();
        _marks.Set(key, marks);
        _marksChanged = true;
    }

    /// <summary>Whether region time makes it dead. Those under a lease are alive until they are removed.</summary>
    private static bool Ends(ReadOnlySpan<byte> stored)
    {
        ulong expiry = 0;
        if (!stored.IsEmpty)
        {
            StoredValue.Read(stored, out _, out expiry);
        }

        return expiry > 0 && (expiry & StoredValue.Lease) == 0;
    }

    /// <summary>The answer when somebody else holds a key that the command needs; null = nobody does.</summary>
    /// <param name="command">Its mutations are still to be read.</param>
    /// <param name="joins">It would hold the keys that it reads itself.</param>
    public CommandResult? WhyNot(CommandReader command, bool joins)
    {
        if (_marks is not { Count: > 0 })
        {
            return null;
        }

        var conflicts = new HoldConflicts(_marks, owner.State.RegionTime, joins);
        while (command.TryRead(out CommandMutation mutation))
        {
            if (conflicts.Find(mutation) is var (key, hold))
            {
                return new CommandResult(CommandStatus.KeyHeld, 0, 0, owner.State.RegionTime)
                {
                    HeldKey = key,
                    Hold = hold,
                };
            }
        }

        return null;
    }
}
