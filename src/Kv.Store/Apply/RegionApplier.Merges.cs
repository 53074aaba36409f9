// How the steps of a merge are applied (Merge law): begin, commit, abort and end in the log of the region that goes on,
// prepare and roll back in the log of the one that ends. That the two agree is the raft loop's business; here each step
// looks at its own region's state alone, but for the commit, which takes the neighbour's peer on this store along.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

internal sealed partial class RegionApplier
{
    /// <summary>
    /// Nothing is written or read here until the neighbour that will take the region over has decided.
    /// </summary>
    public bool IsPrepared => Record.Merge is { Stage: MergeStage.Prepared };

    /// <summary>
    /// Why a commit that the region waits for cannot be applied on this store; null when it can, or will change
    /// nothing. Every peer of the neighbour was prepared here when the commit was proposed, so it must have been lost
    /// since (Damage law).
    /// </summary>
    private string? WhyNotCommit(MergeAttempt attempt) =>
        IsAwaited(attempt) && SourceOf(attempt) is null
            ? $"region {attempt.SourceId}, which it takes over, is not whole on this store"
            : null;

    private bool IsAwaited(MergeAttempt attempt) =>
        Record.Merge is { Stage: MergeStage.Open } merge && merge.Takes(attempt);

    private RegionApplier? SourceOf(MergeAttempt attempt) =>
        Handle.Table?.Find(new RegionId(attempt.SourceId)) is
        { Damage: null, Applier: { IsGone: false, StoppedBy: null } source }
        && source.Record.Merge?.IsPreparedFor(Handle.Id, attempt.Attempt) == true
            ? source
            : null;

    private RegionChange BeginMerge(TargetBeginsMerge begin, ApplyBatch batch)
    {
        RegionDescriptor region = Handle.Descriptor;
        RegionDescriptor source;
        try
        {
            source = RegionDescriptor.FromMessage(begin.Source ?? new Kv.Protocol.V1.Region());
        }
        catch (MalformedDataException e)
        {
            return Refused(e.Message);
        }

        if ((WhyNotEpoch(begin.Epoch) ?? RegionMerge.WhyNot(region, source)) is { } refusal)
        {
            return Refused(refusal);
        }

        return SetMerge(new MergeState(MergeStage.Open, source.Id, _state.Index.Value, source), region, batch);
    }

    private RegionChange PrepareMerge(SourcePreparesMerge prepare, ApplyBatch batch)
    {
        RegionDescriptor region = Handle.Descriptor;
        if (WhyNotEpoch(prepare.Epoch) is { } refusal)
        {
            return Refused(refusal);
        }

        if (region.IsJoint || region.IsSystem)
        {
            return Refused("its membership is being changed");
        }

        return SetMerge(
            new MergeState(MergeStage.Prepared, new RegionId(prepare.TargetId), prepare.Attempt), region, batch);
    }

    /// <summary>
    /// Makes the preparation void, whether it was applied or is still to come: the version that it names is over.
    /// </summary>
    private RegionChange RollBackMerge(SourceRollsBackMerge rollback, ApplyBatch batch)
    {
        RegionDescriptor region = Handle.Descriptor;
        if (!IsEpoch(rollback.Epoch)
            || (IsPrepared && !Record.Merge!.IsPreparedFor(new RegionId(rollback.TargetId), rollback.Attempt)))
        {
            return Refused("it is not prepared for the merge that is rolled back");
        }

        var next = new RegionDescriptor(
            region.Id, region.Start, region.End, region.Epoch with { Version = region.Epoch.Version + 1 },
            region.Peers);
        return SetMerge(IsPrepared ? null : Record.Merge, next, batch);
    }

    private RegionChange AbortMerge(MergeAttempt attempt, ApplyBatch batch) => IsAwaited(attempt)
        ? SetMerge(Record.Merge! with { Stage = MergeStage.GivenUp }, Handle.Descriptor, batch)
        : Refused("it does not wait for that merge");

    private RegionChange EndMerge(MergeAttempt attempt, ApplyBatch batch) => Record.Merge?.Takes(attempt) == true
        ? SetMerge(null, Handle.Descriptor, batch)
        : Refused("that merge is over");

    /// <summary>
    /// The region takes its neighbour's range, outcomes and marks over; the neighbour's peer on this store ends in the
    /// same batch. No data moves.
    /// </summary>
    private RegionChange CommitMerge(MergeAttempt attempt, ApplyBatch batch)
    {
        if (!IsAwaited(attempt))
        {
            return Refused("it does not wait for that merge");
        }

        RegionDescriptor region = Handle.Descriptor;
        RegionApplier source = SourceOf(attempt) ?? throw Invariant.Unreachable(attempt);
        RegionDescriptor last = source.Handle.Descriptor;
        Invariant.Require(last.Epoch == Record.Merge!.Source!.Epoch, $"{last} is not what {region} waits for");
        RegionDescriptor joined = RegionMerge.Joined(region, last);

        OutcomeTail? tail = WriteTail(batch);

        // The source's state is frozen since it was prepared, so it is the same on every store (Apply law).
        AppliedState other = source.State;
        ulong before = _state.Revision;
        _state = _state with
        {
            Revision = Math.Max(_state.Revision, other.Revision) + 1,
            RegionTime = Math.Max(_state.RegionTime, other.RegionTime),
            Floor = Math.Max(_state.Floor, other.Floor),
            Kept = KeptChanges.Merged(_state, other),
            Keyed = _state.Keyed.MergedWith(other.Keyed),
            Site = SiteStates.Merged(_state.Site, other.Site),
        };
        (_once, ulong floor) = OnceTable.Join(
            batch, (last, source._once, other.Tail), (joined, _once, tail), _state.Index, _outcomeBytesMax,
            _state.Floor);
        _state = _state with { Floor = floor };
        Holds.Take((Holds, region), (source.Holds, last));
        source.End(PeerLife.Merged, last.Epoch with { Version = joined.Epoch.Version }, batch);
        return SetMerge(null, joined, batch) with { Absorbed = source.Handle, RevisionBefore = before };
    }

    private MergeChange SetMerge(MergeState? merge, RegionDescriptor next, ApplyBatch batch)
    {
        RegionDescriptor before = Handle.Descriptor;
        Record = Record with { Merge = merge };
        WriteRecord(next, batch);
        return new MergeChange { Before = before, Region = next, Merge = merge };
    }

    private RefusedChange Refused(string why) =>
        new() { Before = Handle.Descriptor, Region = Handle.Descriptor, Refusal = why };

    private string? WhyNotEpoch(Kv.Protocol.V1.RegionEpoch? epoch) =>
        !IsEpoch(epoch) ? $"{Handle.Descriptor} is not the epoch that the merge was made for"
        : WhyFenced;

    private bool IsEpoch(Kv.Protocol.V1.RegionEpoch? epoch) =>
        epoch is not null && epoch.Version == Handle.Descriptor.Epoch.Version
        && epoch.ConfVersion == Handle.Descriptor.Epoch.ConfVersion;

    /// <summary>Why nothing else may change the region now; null = something may.</summary>
    private string? WhyFenced =>
        Record.Merge is { } merge ? $"region {Handle.Id} is being merged with region {merge.Other}" : null;
}
