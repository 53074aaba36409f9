// Owns where the outcome of a command is kept and looked up while an entry is applied: in the region's table, in a row
// of its own, or nowhere (Once law). The entry says which, so every replica does the same.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

internal readonly ref struct RegionOutcomes(ref AppliedState state, OnceTable table, ApplyBatch batch)
{
    private readonly ref AppliedState _state = ref state;

    /// <summary>Records the outcome under the region's newest revision.</summary>
    public void Record(
        in CommandIdentity identity, LogIndex index, scoped CommandSpan span, WriteResult? told, OutcomeOptions options)
    {
        if (options.HasFlag(OutcomeOptions.Omitted))
        {
            return;
        }

        ulong revision = _state.Revision;
        byte[]? result = told is null ? null : RememberedResult.Of(told);
        if (options.HasFlag(OutcomeOptions.Stored) && identity.Session == IdempotencyKeys.SessionId)
        {
            ulong stamp = Math.Max(identity.Stamp, _state.RegionTime);
            KeyedOutcomes keyed = _state.Keyed.Record(batch, span.First, identity.Sequence, stamp, revision, result);
            _state = _state with { Keyed = keyed };
        }
        else if (options.HasFlag(OutcomeOptions.Keyless))
        {
            table.Record(identity, index, KeySpace.UserStart, KeySpace.UserEnd, revision, result: result);
        }
        else
        {
            table.Record(identity, index, span.First, span.Last, revision, span.EndsBeforeLast, result);
        }
    }

    /// <summary>The response to a write that was executed before, or never will be; null = it is new.</summary>
    public CommandResult? Find(in CommandIdentity identity, ReadOnlySpan<byte> firstKey, RegionDescriptor region)
    {
        if (identity.Session == IdempotencyKeys.SessionId
            && FindKeyed(firstKey, identity.Sequence, region) is { } keyed)
        {
            return keyed;
        }

        if (identity.Session == IdempotencyKeys.SessionId && identity.Stamp < _state.Site?.PromotedAt)
        {
            // The former primary may have executed it, and its outcomes are not copied (Site law).
            return new CommandResult(CommandStatus.BelowFloor, 0, _state.Site.PromotedAt, _state.StampTime);
        }

        switch (table.Check(identity, firstKey, _state.Floor, out ulong revision, out byte[]? remembered))
        {
            case OnceVerdict.Duplicate:
                return new CommandResult(CommandStatus.Applied, revision, 0, _state.RegionTime,
                    remembered is null ? null : RememberedResult.Restore(remembered, revision));
            case OnceVerdict.BelowFloor:
                return new CommandResult(CommandStatus.BelowFloor, 0, _state.Floor, _state.StampTime);
            case OnceVerdict.BelowMark:
                return new CommandResult(CommandStatus.BelowMark, 0, 0, _state.RegionTime);
            case OnceVerdict.New:
            default:
                return null;
        }
    }

    private CommandResult? FindKeyed(ReadOnlySpan<byte> key, ulong sequence, RegionDescriptor region)
    {
        try
        {
            return _state.Keyed.Find(batch, key, sequence, _state.RegionTime);
        }
        catch (EngineDamagedException) when (DataDamage.IsOnlyCopy(region))
        {
            return new CommandResult(CommandStatus.Damaged, _state.Revision, 0, _state.RegionTime);
        }
    }
}
