// Owns the steps of parallel commits (Stage law). A transaction is staged while the hold on its primary key lists its
// holds. Invariant: a staged transaction has neither a verdict nor an outcome, and only Conclude gives it one.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

internal sealed partial class RegionHolds
{
    /// <summary>Whether a transaction may have committed without a verdict here.</summary>
    public bool HasStaged => _marks?.HasStaged() == true;

    private static CommandIdentity IdentityOf(TransactionIdentity transaction) =>
        new(transaction.Session, transaction.Sequence, transaction.Stamp, 0);

    private Hold? FindStaged(scoped CommandStep step) =>
        _marks?.HoldOf(step.Transaction, step.Anchor.ToArray()) is { Staged: not null } hold ? hold : null;

    /// <summary>An Ask that came first has aborted the transaction, and its other holds may be gone.</summary>
    private bool IsTooLateToStage(scoped CommandStep step) => step.Stages
        && (_marks?.VerdictOn(step.Transaction) is not null
            || owner.Known(IdentityOf(step.Transaction), step.Anchor, staysAhead: true) is not null);

    /// <summary>Whether the hold is there. One that is not never will be.</summary>
    private CommandResult Probe(
        CommandIdentity hold, scoped CommandStep step, RegionDescriptor descriptor, LogIndex index)
    {
        if (!descriptor.Contains(step.Anchor))
        {
            return new CommandResult(CommandStatus.KeyNotInRegion, 0, 0, owner.State.RegionTime);
        }

        if (_marks?.HoldOf(step.Transaction, step.Anchor.ToArray()) is not null)
        {
            return Respond(new WriteResult { Revision = owner.State.Revision });
        }

        if (owner.Known(hold, step.Anchor, staysAhead: true) is { } known)
        {
            return known.Status == CommandStatus.StampAhead ? known : Respond(Aborted());
        }

        owner.RaiseRevision();
        return owner.Remember(hold, index, new CommandSpan { First = step.Anchor, Last = step.Anchor }, Aborted());
    }

    /// <summary>The first one decides. Every later one is an Ask.</summary>
    private CommandResult Conclude(
        scoped CommandStep step, RegionDescriptor descriptor, LogIndex index, ApplyBatch batch)
    {
        if (FindStaged(step) is not { Staged: { } holds } staged)
        {
            return Ask(step, OutcomeOptions.None, descriptor, index);
        }

        // Read first: damage has to show before anything takes effect.
        TransactionIdentity transaction = step.Transaction;
        foreach (byte[] key in _marks!.KeysOf(transaction))
        {
            batch.Read(ColumnFamily.Aux, key);
        }

        ulong revision = owner.RaiseRevision();
        Resolve(transaction, step.Committed, batch);
        Invariant.Require(FindStaged(step) is null);
        byte[] spans = StagedHolds.SpansOutside(holds, descriptor);
        if (step.Committed && spans.Length > 0 && _marks.VerdictOn(transaction) is null)
        {
            var verdict = new Verdict(transaction, owner.State.RegionTime, spans);
            Mark(staged.Anchor, KeyMarks.With(ReadMarks(staged.Anchor, batch), verdict), batch);
        }

        // An owner that has moved on, or is too late to be told, needs no outcome.
        WriteResult outcome = step.Committed ? new WriteResult { Revision = revision } : Aborted();
        var span = new CommandSpan { First = step.Anchor, Last = step.Anchor };
        if (owner.Known(IdentityOf(transaction), step.Anchor, staysAhead: true) is null)
        {
            owner.Remember(IdentityOf(transaction), index, span, outcome);
        }
        else
        {
            owner.Observe(IdentityOf(transaction), index, span, outcome);
        }

        var told = new WriteResult(outcome);
        KeySpans.Decode(spans, told.Spans);
        return Respond(told);
    }

    private CommandResult Respond(WriteResult told) =>
        new(CommandStatus.Applied, owner.State.Revision, 0, owner.State.RegionTime, told);
}
