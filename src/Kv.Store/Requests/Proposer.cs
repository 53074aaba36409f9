// Owns what an encoded write costs: it measures the stored values that the write touches, takes its credits, and hands
// it to the raft loop (Memory law, Queue law).
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal sealed class Proposer(
    StoreContext context, RaftLoop raft, ReadLoops reads, ProposalCredits credits, SpillPace pace)
{
    /// <summary>Applying a mutation takes about as long as so many bytes of a value.</summary>
    private const int MutationWorkBytes = 256;

    /// <summary>A long write is retried often while it waits, and is not checked and encoded each time.</summary>
    public RegionError? CheckShareEarly(int mutationCount, IResponseSink sink)
    {
        long work = (long)mutationCount * MutationWorkBytes;
        return work >= FairShare.LargeBytesMin && mutationCount <= context.Options.Limits.BatchCountMax
            ? credits.Check(TenantOf(sink), credits.CostOf(commandBytes: 0, work))
            : null;
    }

    /// <summary>Proposes the write once the stored values that it touches are measured (Memory law).</summary>
    public RegionError? Submit(Proposal proposal, IReadOnlyList<Mutation> mutations, List<byte[]> keys)
    {
        proposal = proposal with
        {
            Key = keys.Count == 0 ? null : keys[keys.Count / 2],
            WorkBytes = proposal.WorkBytes + (mutations.Count > 1 ? (long)mutations.Count * MutationWorkBytes : 0),
        };

        if (!StoredCost.ReadsValues(mutations))
        {
            return Propose(proposal);
        }

        var cost = new StoredCost(context.Engine, mutations, keys);
        return cost.TryMeasureCached() ? ProposeMeasured(proposal, cost) : MeasureOnDisk(proposal, cost);
    }

    public RegionError? SubmitOwn(
        RegionHandle region, ulong version, byte[] command, IResponseSink sink, Term term) =>
        Propose(new Proposal(region, version, command, 0, context.DeadlineOf(0), sink)
        {
            RequiredTerm = term,
            IsOwn = true,
        });

    private Tenant TenantOf(IResponseSink sink) => sink.Memory?.Tenant ?? context.Shares.Store;

    private RegionError? MeasureOnDisk(Proposal proposal, StoredCost cost)
    {
        var read = new ReadRequest
        {
            RequestId = proposal.RequestId,
            Sink = proposal.Sink,
            Region = proposal.Region,
            Version = proposal.Version,
            Deadline = proposal.Deadline,
            AnyPeer = false,
            Measure = () => MeasureAndPropose(proposal, cost),
        };
        return reads.TryPostGet(read) ? null : Errors.Busy("too many reads wait for the disk", 50);
    }

    /// <summary>Measuring reads the values, so it ends as soon as the write is sure to be rejected.</summary>
    private RegionError? MeasureAndPropose(Proposal proposal, StoredCost cost)
    {
        Tenant tenant = TenantOf(proposal.Sink);
        while (cost.MeasureNext(credits.CostMax) && cost.RewrittenBytes <= context.Options.RewriteBytesMax)
        {
            long work = proposal.WorkBytes + cost.ReadBytes + cost.RewrittenBytes;
            if ((CheckPace(cost) ?? credits.Check(tenant, credits.CostOf(proposal.Command.Count, work))) is { } busy)
            {
                return busy;
            }
        }

        return ProposeMeasured(proposal, cost);
    }

    private RegionError? CheckPace(StoredCost cost) =>
        cost.RewrittenBytes > context.Options.ApplyBytesMax && pace.IsResting
            ? Errors.Busy(
                $"writes that rewrite more than {context.Options.ApplyBytesMax} bytes take turns (memory.bytesMax)",
                200)
            : null;

    private RegionError? ProposeMeasured(Proposal proposal, StoredCost cost)
    {
        long rewriteBytesMax = context.Options.RewriteBytesMax;
        if (cost.RewrittenBytes > rewriteBytesMax)
        {
            return Errors.Invalid(
                "mutations",
                $"the write's appends and touches would rewrite more than {rewriteBytesMax} bytes of stored values, "
                    + "which is the limit (limits.rewriteBytesMax): split the write");
        }

        if (proposal.Sink.Memory is { } memory && !memory.TryFit(cost.ReturnedBytes))
        {
            return memory.Rejection;
        }

        return CheckPace(cost) ?? Propose(proposal with
        {
            WorkBytes = proposal.WorkBytes + cost.ReadBytes + cost.RewrittenBytes,
            ReturnedBytes = Math.Max(cost.ReturnedBytes, MessageCost.SmallResponseBytes),
        });
    }

    private RegionError? Propose(in Proposal proposal)
    {
        RegionHandle region = proposal.Region;
        RequestMemory? memory = proposal.Sink.Memory;
        long cost = credits.CostOf(proposal.Command.Count, proposal.WorkBytes);
        if (credits.Take(region, TenantOf(proposal.Sink), cost, memory?.IsUrgent == true) is { } busy)
        {
            return busy;
        }

        region.Load.NoteWrittenBytes(proposal.Key, proposal.Command.Count);
        var pending = new PendingWrite(
            proposal.RequestId, proposal.Sink, region, proposal.Version, proposal.Command, proposal.Deadline, credits)
        {
            RequiredTerm = proposal.RequiredTerm,
            Ranges = proposal.Ranges,
            AllowsStaging = proposal.AllowsStaging,
            LacksIdentity = proposal.LacksIdentity,
            Rejection = proposal.Rejection,
            IsOutOfSpace = proposal.IsOutOfSpace,
            Cost = cost,
            IsUrgent = proposal.IsOwn || FairShare.PriorityOf(cost, memory?.IsUrgent == true) == Priority.Urgent,
            ReservedValueBytes = proposal.ReturnedBytes,
        };
        if (Buggify.At("store.door.full") || !raft.TryPostWrite(pending))
        {
            pending.Fail(Errors.Busy("too many requests wait", 50));
        }

        return null;
    }
}
