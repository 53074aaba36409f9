using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Protocol.V1;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>The commands of a standby cluster. In all of them, --seeds names the standby.</summary>
internal static class StandbyCommands
{
    public const string PrimaryHelp =
        "Client addresses of the primary, which is the cluster that the applications use.";

    public static Command Build(CommandRunner runner) =>
        new("standby", "Keeps a second cluster seconds behind the first, and promotes it.")
        {
            StandbyInitCommand.Build(runner),
            Grant(runner),
            Demote(runner),
            Send(runner),
            Apply(runner),
            StandbyStatusCommand.Build(runner),
            StandbyPromoteCommand.Build(runner),
            Cancel(runner),
        };

    public static StandbyOptions OptionsOf(CommandContext context) => new()
    {
        Clock = TimeProvider.System,
        Process = Guid.NewGuid().ToString("N"),
        Log = LogOf(context),
    };

    public static Action<string> LogOf(CommandContext context) => line =>
        context.Environment.Error.WriteLine($"{TimeProvider.System.GetUtcNow():s}Z {MessageText.OneLine(line)}");

    public static Option<int> PausePercent() => new("--pause-percent")
    {
        Description = "The share of the time for which steps may pause the primary's writers. More gives a shorter "
            + "lag with many regions (default: 1).",
        HelpName = "n",
        CustomParser =
            static result => CommandArguments.Parse(result, static text => CommandArguments.Number(text, 1, 50)),
        DefaultValueFactory = static _ => 1,
    };

    /// <summary>Runs work that an interruption leaves half done, and says what to do then.</summary>
    public static Task ResumablyAsync(Func<Task> work, CancellationToken cancellationToken) =>
        ResumablyAsync(work, moreAdvice: "", cancellationToken);

    /// <inheritdoc cref="ResumablyAsync(Func{Task}, CancellationToken)"/>
    public static async Task ResumablyAsync(Func<Task> work, string moreAdvice, CancellationToken cancellationToken)
    {
        try
        {
            await work();
        }
        catch (Exception cause)
            when (cause is OperationCanceledException or KvException && cancellationToken.IsCancellationRequested)
        {
            throw new CtlException(
                ExitCode.Interrupted, $"stopped before it was done; run the command again{moreAdvice}", cause);
        }
    }

    /// <summary>The primary of a standby, which accepts the pair's grant in place of an administrator.</summary>
    public static async Task<IPrimary> PrimaryOfAsync(
        IStandby standby, IKvData source, CancellationToken cancellationToken)
    {
        StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
        Pairing pairing = await Pairings.ReadAsync(standby, state.Role, cancellationToken);
        return new ClusterPrimary(
            source.Client, Pairings.GrantOf(pairing, await standby.GetClusterIdAsync(cancellationToken)));
    }

    private static Command Demote(CommandRunner runner)
    {
        var primary = new PrimaryOptions(isRequired: true, "Client addresses of the former primary.");
        var command = new Command(
            "demote", "After a promotion of the cluster of --seeds, makes its former primary read-only.");
        primary.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using StandbyConnection cluster = await StandbyConnection.OpenAsync(context, cancellationToken);
            await using IKvData source = await primary.OpenAsync(context, cancellationToken);
            var former = new FormerPrimary(
                cluster.Standby, (grant, work, _) => work(new ClusterPrimary(source.Client, grant)),
                OptionsOf(context));
            await ResumablyAsync(() => former.DemoteNowAsync(cancellationToken), cancellationToken);
            context.Print(new Report().Fact("demoted", "done", Cell.Of(true)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command Grant(CommandRunner runner)
    {
        var primary = new PrimaryOptions(isRequired: true, $"{PrimaryHelp} Give its administrator's credentials.");
        var command = new Command("grant", "Lets the pair make its primary read-only without an administrator.");
        primary.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using StandbyConnection cluster = await StandbyConnection.OpenAsync(context, cancellationToken);
            await using KvAdmin admin = primary.OpenAdministration(context);
            StandbyState state = await StandbyState.ReadAsync(cluster.Standby, cancellationToken);
            await new PairAccess(cluster.Standby, admin).GrantAsync(state.Role, cancellationToken);
            context.Print(new Report().Fact("granted", "done", Cell.Of(true)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command Send(CommandRunner runner)
    {
        var primary = new PrimaryOptions(isRequired: true, PrimaryHelp);
        Option<int> percent = PausePercent();
        var command = new Command(
            "send", "Sends the primary's changes to the standby. Run it at the primary's site.") { percent };
        primary.AddTo(command);
        AttachService(runner, command, (context, standby, cancellationToken) =>
        {
            StandbyOptions options = OptionsOf(context) with { PauseShare = context.Parsed.GetValue(percent) / 100.0 };
            return new SendService(
                standby, token => primary.OpenAsync(context, token), () => primary.OpenAdministration(context), options)
                .RunAsync(cancellationToken);
        });
        return command;
    }

    private static Command Apply(CommandRunner runner)
    {
        var delay = new Option<TimeSpan?>("--delay")
        {
            Description = "Applies each change only after this time, such as 6h, or 0 (default: that of the last run).",
            HelpName = "time",
            CustomParser = static result =>
                CommandArguments.Parse<TimeSpan?>(result, static text => DurationText.ParseDelay(text)),
        };
        var command = new Command(
            "apply", "Writes the changes that were sent to their keys. Run it at the standby's site.") { delay };
        AttachService(runner, command, (context, standby, cancellationToken) =>
            new ApplyService(standby, OptionsOf(context)).RunAsync(context.Parsed.GetValue(delay), cancellationToken));
        return command;
    }

    private static Command Cancel(CommandRunner runner)
    {
        var primary = new PrimaryOptions(
            isRequired: false, "Undoes an interrupted switchover instead, and makes this primary writable again.");
        var command = new Command("cancel", "Undoes an init, unless apply has begun to replace the cluster's keys.");
        primary.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using StandbyConnection cluster = await StandbyConnection.OpenAsync(context, cancellationToken);
            if (primary.IsGiven(context))
            {
                await using IKvData source = await primary.OpenAsync(context, cancellationToken);
                IPrimary site = await PrimaryOfAsync(cluster.Standby, source, cancellationToken);
                var switchover = new Switchover(site, cluster.Standby, OptionsOf(context));
                await ResumablyAsync(() => switchover.UndoAsync(cancellationToken), cancellationToken);
            }
            else
            {
                var promotion = new Promotion(cluster.Standby, OptionsOf(context));
                await ResumablyAsync(() => promotion.CancelInitAsync(cancellationToken), cancellationToken);
            }

            context.Print(new Report().Fact("cancelled", "done", Cell.Of(true)));
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>A service waits for clusters that are down at its start, and a signal ends it with success.</summary>
    private static void AttachService(
        CommandRunner runner, Command command, Func<CommandContext, IStandby, CancellationToken, Task> serve) =>
        runner.Attach(command, async (context, cancellationToken) =>
        {
            try
            {
                await OptionsOf(context).RetryAsync(
                    async () =>
                    {
                        await using StandbyConnection cluster =
                            await StandbyConnection.OpenAsync(context, context.Connection.Timeout, cancellationToken);
                        await serve(context, cluster.Standby, cancellationToken);
                    },
                    cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                // All state is in the standby, so there is nothing to save.
            }

            return ExitCode.Success;
        });
}
