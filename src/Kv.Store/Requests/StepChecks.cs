// Owns what a client can get wrong about steps of transactions. Null = fine.
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal static class StepChecks
{
    /// <summary>Enough for a transaction of as many keys as one may have, each in a region of its own.</summary>
    private const int SpansMax = 1_000;

    /// <summary>A transaction that lets others wait longer than this has been forgotten by its owner.</summary>
    private const uint PatienceMsMax = 60_000;

    public static RegionError? Check(TransactionStep step, Limits limits, ProtocolInForce protocol)
    {
        if (protocol.Current < ProtocolVersion.Expiry)
        {
            return Errors.Invalid(
                "step",
                $"transactions over several regions need protocol {ProtocolVersion.Expiry}, and protocol "
                    + $"{protocol.Current} is active: finish the rolling upgrade; 'kvctl upgrade status' lists the "
                    + "stores");
        }

        bool writes = step.Kind is StepKind.Hold or StepKind.Decide;
        if (step.Kind is < StepKind.Hold or > StepKind.Forget)
        {
            return Errors.Invalid("kind", $"a step of kind {(int)step.Kind} is not known to this store");
        }

        if (writes != step.Mutations.Count > 0)
        {
            return Errors.Invalid("mutations", writes ? "the step holds no mutation" : "the step takes no mutation");
        }

        if (writes && step.Identity is null)
        {
            return Errors.Invalid("identity", "the step needs an identity");
        }

        if (step.Kind != StepKind.Decide && TransactionIdentity.FromMessage(step.Transaction) is null)
        {
            return Errors.Invalid("transaction", "the step does not say which transaction it is for");
        }

        if (step.Kind != StepKind.Decide && MutationChecks.KnownKey(step.Key.Span, limits) is { } wrong)
        {
            return wrong;
        }

        if (step.Spans.Count > SpansMax || step.Spans.Any(span => !IsSpan(span, limits))
            || (step.Kind == StepKind.Settle && step.Identity is not null && step.Spans.Count != 1))
        {
            return Errors.Invalid("spans", "the step's spans of keys are none, or too many");
        }

        if (step.Once is not null && (step.Kind != StepKind.Decide || protocol.Current < ProtocolVersion.CommitOnce
            || TransactionIdentity.FromMessage(step.Once) is null))
        {
            return Errors.Invalid("once", $"it needs a valid id, a DECIDE and protocol {ProtocolVersion.CommitOnce}");
        }

        if (step.Failure is < WriteOutcome.Applied or > WriteOutcome.TransactionAborted
            || step.FailedIndexes.Count > limits.BatchCountMax
            || step.FailedIndexes.Any(static index => index > int.MaxValue))
        {
            return Errors.Invalid("failure", "it is no outcome of a transaction");
        }

        if (step.PatienceMs > PatienceMsMax)
        {
            return Errors.Invalid("patience_ms",
                $"a patience of {step.PatienceMs} ms is too long, {PatienceMsMax} are allowed");
        }

        return writes ? Mutations(step, limits, protocol) : null;
    }

    private static bool IsSpan(KeySpan span, Limits limits) => !span.StartKey.IsEmpty
        && span.StartKey.Length <= limits.BoundBytesMax && span.EndKey.Length <= limits.BoundBytesMax
        && span.StartKey.Span.SequenceCompareTo(span.EndKey.Span) < 0;

    private static RegionError? Mutations(TransactionStep step, Limits limits, ProtocolInForce protocol)
    {
        foreach (Mutation mutation in step.Mutations)
        {
            if (MutationKinds.Find(mutation.Kind) is not { IsInTransactions: true })
            {
                return Errors.Invalid("mutations", $"a transaction has no mutation of kind {mutation.Kind}");
            }
        }

        return MutationChecks.Check(
            new WriteCommand { Mutations = { step.Mutations } }, limits, protocol, out _, out _);
    }
}
