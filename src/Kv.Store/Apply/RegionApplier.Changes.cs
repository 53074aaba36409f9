// How entries that change the region itself are applied: splits and changes of membership (Split law, Epoch law). Each
// has a batch of its own (Apply law), which is written with a sync before anything follows from it (Truth law).
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

internal sealed partial class RegionApplier
{
    /// <summary>
    /// Applies an entry of which <see cref="Check"/> said that it stands alone, into an empty batch. The caller writes
    /// it with a sync, then puts the change into force on this store.
    /// </summary>
    public RegionChange Change(in Entry entry, ApplyBatch batch)
    {
        Invariant.Require(entry.Index == _state.Index.Next() && StoppedBy is null && batch.Count == 0);
        _state = _state with { Index = entry.Index, Term = entry.Term };
        if (entry.Kind == EntryKind.ConfChange)
        {
            bool read = ConfChange.TryDecode(entry.Data.Span, out ConfChange change);
            Invariant.Require(read);
            return ChangePeers(change, batch);
        }

        RegionCommand command = RegionCommandCodec.Read(entry.Data.Span);
        if (!IsPrepared)
        {
            _state = _state with { RegionTime = Math.Max(_state.RegionTime, command.RegionTime) };
        }

        return command.KindCase switch
        {
            RegionCommand.KindOneofCase.Compare => new ComparisonChange
            {
                Before = Handle.Descriptor,
                Region = Handle.Descriptor,
            },
            RegionCommand.KindOneofCase.Split => Split(command.Split, batch),
            RegionCommand.KindOneofCase.TargetBeginsMerge => BeginMerge(command.TargetBeginsMerge, batch),
            RegionCommand.KindOneofCase.TargetCommitsMerge => CommitMerge(command.TargetCommitsMerge, batch),
            RegionCommand.KindOneofCase.TargetAbortsMerge => AbortMerge(command.TargetAbortsMerge, batch),
            RegionCommand.KindOneofCase.TargetEndsMerge => EndMerge(command.TargetEndsMerge, batch),
            RegionCommand.KindOneofCase.SourcePreparesMerge => PrepareMerge(command.SourcePreparesMerge, batch),
            RegionCommand.KindOneofCase.SourceRollsBackMerge => RollBackMerge(command.SourceRollsBackMerge, batch),
            _ => throw Invariant.Unreachable(command.KindCase),
        };
    }

    /// <summary>
    /// Takes the peer off this store: its data and outcomes go, a tombstone that names it stays (Truth law).
    /// <paramref name="gone"/> is the epoch that shows it gone.
    /// </summary>
    public RegionChange Destroy(PeerLife life, Epoch gone, ApplyBatch batch)
    {
        RegionDescriptor last = Handle.Descriptor;
        End(life, gone, batch);
        RegionRows.Delete(batch.Inner, last.Start, last.End);
        return new GoneChange { Before = last, Region = Record.Descriptor };
    }

    /// <summary>The same without the data, which somebody takes over.</summary>
    private void End(PeerLife life, Epoch gone, ApplyBatch batch)
    {
        Record = Record.Bury(life, gone);
        StoreMeta.AddGrave(batch.Inner, Record);
        _once = null;
        IsGone = true;
    }

    /// <summary>
    /// Makes this peer the only voter of the region, which has lost the majority of the others (Finding law). Of its
    /// range it keeps what lies within the bounds: others may hold the rest, from a split that this peer never heard
    /// of.
    /// </summary>
    public RegionChange Recover(byte[] start, byte[] end, ApplyBatch batch)
    {
        RegionDescriptor region = Handle.Descriptor;
        byte[] from = region.Start.AsSpan().SequenceCompareTo(start) < 0 ? start : region.Start;
        byte[] to = region.End.AsSpan().SequenceCompareTo(end) > 0 ? end : region.End;
        if (StoppedBy is not null || from.AsSpan().SequenceCompareTo(to) >= 0)
        {
            string why = StoppedBy ?? "others hold all of its range";
            return new RecoveryChange { Before = region, Region = region, Refusal = why };
        }

        bool isWhole = region.Start.AsSpan().SequenceEqual(from) && region.End.AsSpan().SequenceEqual(to);
        var epoch = new Epoch(
            region.Epoch.ConfVersion + Epoch.RecoveryStep, region.Epoch.Version + (isWhole ? 0UL : 1UL));
        PeerDescriptor self = region.PeerOf(Handle.Self)!.Value with { Role = Kv.Protocol.V1.PeerRole.Voter };
        var next = new RegionDescriptor(region.Id, from, to, epoch, [self]);

        // An entry that removes this peer was made for the old membership, and so is rejected from now on.
        Removal = LogIndex.Zero;

        // Revision law: above whatever was lost.
        _state = _state with { Revision = _state.Revision + (1UL << 32), Kept = default };
        _once = null;
        Holds.Take((Holds, next));
        RecoveredSequences.Advance(from, to, batch);

        // Its log has come to no merge: the neighbour that waits for it has to hear so.
        Record = Record with
        {
            Merge = Record.Merge is { Source: not null } merge ? merge with { Stage = MergeStage.GivenUp } : null,
        };
        WriteRecord(next, batch);
        StoreMeta.ClearDoubts(batch.Inner, region.Id);
        return new RecoveryChange { Before = region, Region = next };
    }

    /// <summary>Nothing more is applied, and no later start lets the peer live (Damage law).</summary>
    public void Distrust(string reason, ApplyBatch batch)
    {
        StoppedBy ??= reason;
        if (!IsGone)
        {
            Quarantine.Add(batch.Inner, Record, reason);
        }
    }

    /// <summary>
    /// A peer that was stopped is all that is left of its region: it goes on from what it holds. The caller writes its
    /// record anew.
    /// </summary>
    public void TakeBack()
    {
        StoppedBy = null;
        Handle.Damage = null;
        Record = Record with { Life = PeerLife.Live };
    }

    /// <summary>
    /// No intact replica is left to restore the data from, so the peer applies its log to the data that remains.
    /// </summary>
    public void KeepCorruptData() => Handle.Damage = null;

    /// <summary>Another takes its place: what still comes for this one is void.</summary>
    public void Retire()
    {
        _once = null;
        IsGone = true;
    }

    private bool RemovesSelf(in Entry entry)
    {
        ConfChange.TryDecode(entry.Data.Span, out ConfChange change);
        if (WhyFenced is not null
            || Membership.Change(Handle.Descriptor, change) is not { } next || next.PeerOf(Handle.Self) is not null)
        {
            return false;
        }

        Removal = entry.Index;
        return true;
    }

    private RegionChange ChangePeers(ConfChange change, ApplyBatch batch)
    {
        RegionDescriptor region = Handle.Descriptor;
        if (WhyFenced is { } fenced)
        {
            return Refused(fenced);
        }

        if (Membership.Change(region, change) is not { } next)
        {
            return Refused("the change of membership was made for another epoch, or cannot be made");
        }

        Invariant.Require(next.PeerOf(Handle.Self) is not null);
        WriteRecord(next, batch);
        return new MembershipChange { Before = region, Region = next, Change = change };
    }

    /// <summary>
    /// The region keeps its start, each new one begins at its key. No data moves: all of it lies in this store's engine
    /// already, under the same keys.
    /// </summary>
    private RegionChange Split(SplitCommand split, ApplyBatch batch)
    {
        RegionDescriptor region = Handle.Descriptor;
        if ((WhyFenced ?? RegionSplit.WhyNot(region, split)) is { } refusal)
        {
            return Refused(refusal);
        }

        OutcomeTail? tail = WriteTail(batch);
        IReadOnlyList<RegionDescriptor> parts = RegionSplit.Parts(region, split);
        IReadOnlyList<OnceTable> tables = OnceTable.Split(batch, _once, tail, parts, _outcomeBytesMax, _state.Floor);
        Holds.CutRanges(parts, batch);
        var born = new List<BornPeer>(parts.Count - 1);
        for (int i = 1; i < parts.Count; i++)
        {
            // Its log begins behind the split, so that the outcomes it takes over keep their places.
            var record = new PeerRecord(parts[i], PeerLife.Live, _state.Index, _state.Term);
            batch.Inner.Put(ColumnFamily.Meta, MetaKeys.Region(parts[i].Id), record.Encode());
            PeerDescriptor self = parts[i].PeerOn(Handle.Store)
                ?? throw Invariant.Unreachable(parts[i].Id);
            var applier = new RegionApplier(
                new RegionHandle(parts[i], self), record, _state, _outcomeBytesMax, (long)_outcomeAge / 1000)
            {
                _once = tables[i],
            };
            applier.Holds.Take((Holds, parts[i]));
            applier.Holds.Publish();
            applier.WriteState(batch);
            born.Add(new BornPeer(record, applier));
        }

        Holds.Take((Holds, parts[0]));

        _once = tables[0];
        WriteRecord(parts[0], batch);
        return new SplitChange
        {
            Before = region,
            Region = parts[0],
            Born = born,
            BornLeader = new StoreId(split.LeaderStoreId),
        };
    }

    private void WriteRecord(RegionDescriptor region, ApplyBatch batch)
    {
        Record = Record with { Descriptor = region };
        batch.Inner.Put(ColumnFamily.Meta, MetaKeys.Region(region.Id), Record.Encode());
    }

    /// <summary>
    /// The applied state, in the batch whose effects it covers (Cut law). Readers learn of its intents and time first.
    /// </summary>
    public void WriteState(ApplyBatch batch)
    {
        Holds.Announce();
        Handle.ApplyingTime = _state.RegionTime;
        WriteState(Handle.Id, _state with { MarkedKeys = (uint)Holds.Count }, batch);
    }

    private static void WriteState(RegionId region, in AppliedState state, ApplyBatch batch)
    {
        Span<byte> key = stackalloc byte[MetaKeys.AppliedBytes];
        Span<byte> row = stackalloc byte[AppliedState.RowBytesMax];
        MetaKeys.WriteApplied(key, region);
        batch.Inner.Put(ColumnFamily.Meta, key, row[..state.WriteRow(row)]);
    }

    /// <summary>A region that changes has all its outcomes in rows of their own. Returns its tail.</summary>
    private OutcomeTail? WriteTail(ApplyBatch batch)
    {
        OutcomeTail? tail = _state.Tail;
        if (tail is not null)
        {
            batch.Inner.Put(ColumnFamily.Meta, MetaKeys.Outcomes(Handle.Id, tail.Index), tail.Row);
            _state = _state with { Tail = null };
        }

        return tail;
    }
}
