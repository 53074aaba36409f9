using System.CommandLine;
using Kv.Ctl.Output;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>kvctl standby promote.</summary>
internal sealed class StandbyPromoteCommand
{
    private readonly PrimaryOptions _primary = new(
        isRequired: false,
        "For a planned switchover: makes this primary read-only, and copies its last changes. It needs the pair's "
            + "grant, or an administrator's credentials.");

    private readonly Option<DateTimeOffset?> _at =
        PointOptions.At("Applies no change after this time, such as 2027-01-05T14:07:31Z.");

    private readonly Option<bool> _yes = new("--yes")
    {
        Description = "Confirms that the cluster permanently stops following its primary.",
    };

    private readonly Option<bool> _primaryLost = new("--primary-lost")
    {
        Description = "Takes the primary's place in any case: also with --at, after --detach, after an interrupted "
            + "switchover, and if the primary responds but cannot be made read-only.",
    };

    private readonly Option<bool> _detach = new("--detach")
    {
        Description = "For a drill: the primary stays in charge, and no client follows. --at implies it.",
    };

    public static Command Build(CommandRunner runner)
    {
        var own = new StandbyPromoteCommand();
        var command = new Command(
            "promote", "Makes the standby an ordinary cluster. If it is interrupted, run it again.")
        {
            own._at, own._yes, own._primaryLost, own._detach,
        };
        own._primary.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            string more = own._primary.IsGiven(context)
                ? ", or undo it with 'kvctl standby cancel --primary'. Until then both sites may be read-only"
                : "";
            await StandbyCommands.ResumablyAsync(
                () => own.RunAsync(context, cancellationToken), more, cancellationToken);
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>A local time that was taken for UTC would include the mistake that it should precede.</summary>
    private static void RequirePast(DateTimeOffset? time)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        if (time > now && time != DateTimeOffset.MaxValue)
        {
            throw CtlException.Usage(
                $"--at {TimeText.Format(time.Value)} is in the future: it is {TimeText.Format(now)} now");
        }
    }

    private static async Task<bool> IsDetachedAsync(IStandby standby, CancellationToken cancellationToken) =>
        await StandbyState.FindAsync(standby, cancellationToken) is null
        && Protocol.WriteModes.IsDetached(await standby.Modes.FindAsync(cancellationToken));

    private static string Outlook(StandbyState state, PromotionPlan plan, bool isTimeGiven)
    {
        string gives = $"the promotion gives the primary's state of {PromotionPlan.Format(plan.Moment)}";
        if (state.WhyLeftBehind() is { } behind)
        {
            gives = $"warning: {behind}. Otherwise {gives}";
        }

        if (plan.Last >= state.Sent.Number)
        {
            bool mayFetch = state.Sent is { Halted: null, Successor: 0 } && state.Role.Phase != StandbyPhase.Promoted;
            return gives + (mayFetch ? "; if the primary still runs, --primary fetches all later writes" : "");
        }

        string reason = isTimeGiven ? "" : ", as an interrupted promotion was told";
        string next = plan.NextMoment is { } moment
            ? $"; the next state within reach is --at {PromotionPlan.Format(moment)}"
            : "";
        return $"{gives}, and the changes from then to {PromotionPlan.Format(state.ReceivedAt!.Value)} will be "
            + $"discarded{reason}{next}";
    }

    private async Task RunAsync(CommandContext context, CancellationToken cancellationToken)
    {
        bool hasPrimary = _primary.IsGiven(context);
        if (hasPrimary && context.Parsed.GetValue(_at) is not null)
        {
            throw CtlException.Usage("--at leaves changes out, and --primary copies all of them; give one of the two");
        }

        if (hasPrimary && context.Parsed.GetValue(_primaryLost))
        {
            throw CtlException.Usage("--primary needs a primary that runs; leave it out with --primary-lost");
        }

        if (context.Parsed.GetValue(_detach) && (hasPrimary || context.Parsed.GetValue(_primaryLost)))
        {
            throw CtlException.Usage("--detach leaves the primary in charge; leave --primary and --primary-lost out");
        }

        await using StandbyConnection cluster = await StandbyConnection.OpenAsync(context, cancellationToken);
        if (context.Parsed.GetValue(_primaryLost) && await IsDetachedAsync(cluster.Standby, cancellationToken))
        {
            const string Effect = "clients that have both sites will move to this copy, and its primary is made "
                + "read-only";
            await ConfirmAsync(context, cluster.Standby, Effect, cancellationToken);
            await new Promotion(cluster.Standby, StandbyCommands.OptionsOf(context)).TakeChargeAsync(cancellationToken);
            await new Takeover(context, cluster.Standby, _primary).DemoteAsync(cancellationToken);
            context.Print(new Report().Fact("promoted", "done", Cell.Of(true)));
            return;
        }

        StandbyState state = await StandbyState.ReadAsync(cluster.Standby, cancellationToken);
        bool isDecided = state.Role is { Phase: StandbyPhase.Promoted, Switchover: not null };
        DateTimeOffset moment = hasPrimary && !isDecided
            ? await SwitchOverAsync(context, cluster.Standby, state, cancellationToken)
            : await PromoteAsync(context, cluster.Standby, state, cancellationToken);
        context.Print(StandbyReports.Promoted(moment));
    }

    private async Task<DateTimeOffset> PromoteAsync(
        CommandContext context, IStandby standby, StandbyState state, CancellationToken cancellationToken)
    {
        DateTimeOffset? time = context.Parsed.GetValue(_at);
        RequirePast(time);
        var promotion = new Promotion(standby, StandbyCommands.OptionsOf(context))
        {
            Succession = context.Parsed.GetValue(_primaryLost) ? Succession.PrimaryLost
                : context.Parsed.GetValue(_detach) ? Succession.Detached
                : null,
        };
        promotion.RequireNoSwitchover(state);
        PromotionPlan plan = await PlanAsync(context, standby, state, time ?? state.Role.At, cancellationToken);
        StandbyRole role = state.Role with
        {
            At = time ?? state.Role.At,
            Succession = promotion.Succession ?? state.Role.Succession,
        };
        string clients = role.TakesOver()
            ? "Clients that have both sites will follow, and the primary is made read-only; for a drill, add --detach"
            : "No client will follow, unless you give --primary-lost";
        var takeover = new Takeover(context, standby, _primary);
        if (context.Parsed.GetValue(_yes) && role is { Succession: null, Phase: StandbyPhase.Following }
            && role.TakesOver())
        {
            await takeover.RequireDemotableAsync(state, cancellationToken);
        }

        await ConfirmAsync(context, standby, $"{Outlook(state, plan, time is not null)}. {clients}", cancellationToken);
        DateTimeOffset moment = await promotion.RunAsync(time, cancellationToken);
        await takeover.DemoteAsync(cancellationToken);
        return moment;
    }

    private async Task<DateTimeOffset> SwitchOverAsync(
        CommandContext context, IStandby standby, StandbyState state, CancellationToken cancellationToken)
    {
        await PlanAsync(context, standby, state, at: null, cancellationToken);
        await using IKvData source = await _primary.OpenAsync(context, cancellationToken);
        IPrimary primary = await StandbyCommands.PrimaryOfAsync(standby, source, cancellationToken);
        var switchover = new Switchover(primary, standby, StandbyCommands.OptionsOf(context));
        await switchover.CheckAsync(state, cancellationToken);
        const string Effect = "the switchover makes the primary read-only, and gives the standby all its writes";
        await ConfirmAsync(context, standby, Effect, cancellationToken);
        return await switchover.RunAsync(cancellationToken);
    }

    /// <summary>A confirmed promotion reads its steps twice only if one is suspect.</summary>
    private async Task<PromotionPlan> PlanAsync(
        CommandContext context, IStandby standby, StandbyState state, DateTimeOffset? at,
        CancellationToken cancellationToken)
    {
        PromotionPlan plan = await PromotionPlan.MakeAsync(standby, state, at, cancellationToken);
        if (!context.Parsed.GetValue(_yes) || (state.Applied.Obstacle ?? state.LimitsProblem) is not null)
        {
            await plan.VerifyAsync(standby, state, cancellationToken);
        }

        return plan;
    }

    private async Task ConfirmAsync(
        CommandContext context, IStandby standby, string outlook, CancellationToken cancellationToken)
    {
        if (!context.Parsed.GetValue(_yes))
        {
            throw CtlException.Usage($"{outlook}. A promoted cluster does not follow the primary any more; add --yes");
        }

        // It changes nothing, but needs the right admin, which must not turn out to be missing half-way.
        await standby.RaiseRevisionsAsync(revision: 1, cancellationToken);
        StandbyCommands.OptionsOf(context).Log(outlook);
    }
}
