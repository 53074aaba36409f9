// What clients ask of a region as a whole: a view, a higher revision, kept changes, or a write mode. None of its data
// changes, so these entries need no batch of their own. Like all of apply it is a pure function (Apply law).
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Raft;
using Kv.Store.Meta;
using Kv.Store.Transactions;

namespace Kv.Store.Apply;

internal static class RegionOrders
{
    /// <summary>Nobody raises a revision beyond this: it must never come to its end.</summary>
    public const ulong RevisionRaisedMax = 1UL << 63;

    public static bool IsOne(RegionCommand.KindOneofCase? kind) => kind is RegionCommand.KindOneofCase.OpenView
        or RegionCommand.KindOneofCase.RaiseRevision or RegionCommand.KindOneofCase.KeepChanges
        or RegionCommand.KindOneofCase.SetWriteMode;

    public static CommandResult Apply(
        in Entry entry, RegionDescriptor region, RegionHolds holds, bool isPrepared, ref AppliedState state,
        ref DataVersion version)
    {
        state = state with { Index = entry.Index, Term = entry.Term };
        if (isPrepared)
        {
            // Merge law: nothing changes but the position.
            return new CommandResult(CommandStatus.Merging, 0, 0, state.RegionTime);
        }

        RegionCommand command = RegionCommandCodec.Read(entry.Data.Span);
        ulong least = Math.Min(command.RaiseRevision?.Revision ?? 0, RevisionRaisedMax);
        ulong time = Math.Max(state.RegionTime, command.RegionTime);
        ulong before = state.Revision;
        state = state with
        {
            RegionTime = time,
            Kept = command.KeepChanges is { } keep
                ? KeptChanges.Extended(state, until: time + (keep.ForMs * 1_000UL))
                : state.Kept,
            Revision = Math.Max(state.Revision, least) + 1,
            Site = command switch
            {
                { OpensLostKeys: true } => SiteStates.Opened(state.Site),
                { SetWriteMode: { } mode } =>
                    SiteStates.WithMode(state.Site, mode, command.RecordsPromotion ? time : 0),
                { OpenView.Standby: { } view } => SiteStates.WithView(state.Site, view),
                _ => state.Site,
            },
        };
        version = version.After(before, state.Revision, command.OpenView?.ViewId ?? 0);
        if (command.OpenView is not null && holds.HasStaged)
        {
            // Stage law: it may be acknowledged already, and a view takes only transactions with a commit record.
            return new CommandResult(CommandStatus.Staged, state.Revision, 0, state.RegionTime);
        }

        return new CommandResult(CommandStatus.Applied, state.Revision, 0, state.RegionTime)
        {
            Opened = command.OpenView is null ? null : Opened(command.OpenView, region, holds, state, version),
            Mode = command.SetWriteMode is null ? null : new WriteModeResult
            {
                Region = region.ToUserMessage(),
                Mode = state.Site?.Mode,
                HasWriteIntents = holds.HasWriteIntents,
            },
        };
    }

    private static ViewStepResult Opened(
        OpenView view, RegionDescriptor region, RegionHolds holds, in AppliedState state, DataVersion version)
    {
        var opened = new ViewStepResult
        {
            Region = region.ToUserMessage(),
            Index = state.Index.Value,
            Term = state.Term.Value,
            Revision = state.Revision,
            RegionTime = state.RegionTime,
            WriteMode = state.Site?.Mode,
        };
        holds.Tell(opened);
        if (view.Standby is { } standby)
        {
            opened.Standby = new StandbyView { Stamp = SiteStates.StampOf(state.Site, standby.StandbyId) };
        }

        // What an intent shows in a view depends on another region's log.
        if (holds.Count == 0 && version.ViewId != 0)
        {
            opened.DataVersion = version.ToMessage();
        }

        return opened;
    }
}
