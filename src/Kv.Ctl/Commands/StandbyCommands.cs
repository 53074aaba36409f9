using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Ctl.Standby;
using Kv.Ctl.Text;

namespace Kv.Ctl.Commands;

/// <summary>The commands of a standby cluster. In all of them, --seeds names the standby.</summary>
internal static class StandbyCommands
{
    private const string PrimaryHelp =
        "Client addresses of the primary, which is the cluster that the applications use.";

    public static Command Build(CommandRunner runner) =>
        new("standby", "Keeps a second cluster seconds behind the first, and promotes it.")
        {
            Init(runner),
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
        Log = line =>
            context.Environment.Error.WriteLine($"{TimeProvider.System.GetUtcNow():s}Z {MessageText.OneLine(line)}"),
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

    private static Command Init(CommandRunner runner)
    {
        var primary = new PrimaryOptions(isRequired: true, PrimaryHelp);
        var replace = new Option<bool>(
            "--replace")
        { Description = "Lets the primary's keys replace all that the cluster holds." };
        var newer = new Option<bool>("--discard-newer")
        {
            Description = "With --replace: also if the cluster was promoted or restored after the primary, or follows "
                + "the primary's predecessor.",
        };
        var yes = new Option<bool>("--yes") { Description = "Confirms --replace." };
        var open = new Option<bool>("--allow-open")
        {
            Description = "Accepts a standby before 0.6.0, which cannot be read-only, without access control.",
        };
        var advance = new Option<long>("--advance-sequences")
        {
            Description = "Keeps each sequence so far ahead of the primary's, so that no lost number is "
                + "handed out again (default: 1000000).",
            HelpName = "n",
            CustomParser = static result =>
                CommandArguments.Parse(result, static text => CommandArguments.Number(text, 0L, 1L << 60)),
            DefaultValueFactory = static _ => 1_000_000,
        };
        var command = new Command(
            "init", "Makes the cluster of --seeds a standby of the primary.") { replace, newer, yes, open, advance };
        primary.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            if (context.Parsed.GetValue(replace) && !context.Parsed.GetValue(yes))
            {
                throw CtlException.Usage(
                    "--replace overwrites and deletes the keys of the cluster of --seeds; add --yes");
            }

            await using StandbyConnection cluster = await StandbyConnection.OpenAsync(context, cancellationToken);
            await using IKvData source = await primary.OpenAsync(context, cancellationToken);
            var setup = new StandbySetup(cluster.Data, cluster.Admin, source, TimeProvider.System)
            {
                Replaces = context.Parsed.GetValue(replace),
                DiscardsNewer = context.Parsed.GetValue(newer),
                AllowsOpen = context.Parsed.GetValue(open),
                SequenceAdvance = context.Parsed.GetValue(advance),
            };
            StandbyState state = await setup.RunAsync(cancellationToken);
            context.Print(StandbyReports.Status(state, TimeProvider.System.GetUtcNow(), state.ToProgress().Problem));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command Send(CommandRunner runner)
    {
        var primary = new PrimaryOptions(isRequired: true, PrimaryHelp);
        var percent = new Option<int>("--pause-percent")
        {
            Description = "The share of the time for which steps may pause the primary's writers. More gives a shorter "
                + "lag with many regions (default: 1).",
            HelpName = "n",
            CustomParser =
                static result => CommandArguments.Parse(result, static text => CommandArguments.Number(text, 1, 50)),
            DefaultValueFactory = static _ => 1,
        };
        var command = new Command(
            "send", "Sends the primary's changes to the standby. Run it at the primary's site.") { percent };
        primary.AddTo(command);
        AttachService(runner, command, async (context, standby, cancellationToken) =>
        {
            await using IKvData source = await primary.OpenAsync(context, cancellationToken);
            await StandbySetup.RequireTouchesAsync(source, cancellationToken);
            StandbyOptions options = OptionsOf(context) with { PauseShare = context.Parsed.GetValue(percent) / 100.0 };
            await using var sender = new Sender(new ClusterPrimary(source.Client), standby, options);
            await sender.RunAsync(cancellationToken);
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
                var switchover = new Switchover(new ClusterPrimary(source.Client), cluster.Standby, OptionsOf(context));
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
