using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Recovery;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Commands;

/// <summary>kvctl standby init.</summary>
internal sealed class StandbyInitCommand
{
    private readonly PrimaryOptions _primary = new(isRequired: true, StandbyCommands.PrimaryHelp);

    private readonly Option<bool> _replace = new("--replace")
    {
        Description = "Lets the primary's keys replace all that the cluster holds.",
    };

    private readonly Option<bool> _discardNewer = new("--discard-newer")
    {
        Description = "With --replace: also if the cluster was promoted or restored after the primary, or follows "
            + "the primary's predecessor.",
    };

    private readonly Option<string?> _saveLost = new("--save-lost")
    {
        Description = "With --replace: first saves the writes that the primary's promotion has lost, for 'kvctl "
            + "import'.",
        HelpName = "file",
    };

    private readonly Option<bool> _discardLost = new("--discard-lost")
    {
        Description = "With --replace: discards the writes that the primary's promotion has lost.",
    };

    private readonly Option<bool> _dryRun =
        CommandArguments.DryRun("Checks both clusters and counts the lost writes, without changing either.");

    private readonly Option<bool> _yes = new("--yes") { Description = "Confirms --replace." };

    private readonly Option<bool> _allowOpen = new("--allow-open")
    {
        Description = "Accepts a standby without access control, although its primary has it.",
    };

    private readonly Option<long> _advance = new("--advance-sequences")
    {
        Description = "Keeps each sequence so far ahead of the primary's, so that no lost number is "
            + "handed out again (default: 1000000).",
        HelpName = "n",
        CustomParser = static result =>
            CommandArguments.Parse(result, static text => CommandArguments.Number(text, 0L, 1L << 60)),
        DefaultValueFactory = static _ => Protocol.SequenceGap.Default,
    };

    public static Command Build(CommandRunner runner)
    {
        var own = new StandbyInitCommand();
        var command = new Command("init", "Makes the cluster of --seeds a standby of the primary.")
        {
            own._replace, own._discardNewer, own._saveLost, own._discardLost, own._dryRun, own._yes, own._allowOpen,
            own._advance,
        };
        own._primary.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await own.RunAsync(context, cancellationToken);
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>A pair without a grant works as well, and its status says what it lacks.</summary>
    private static async Task TryGrantAsync(PairAccess access, StandbyRole role, CancellationToken cancellationToken)
    {
        try
        {
            await access.GrantAsync(role, cancellationToken);
        }
        catch (Exception cause)
            when (cause is KvAccessDeniedException or KvInvalidRequestException or RecoveryException)
        {
            // The report of this command has that warning too.
        }
    }

    private async Task RunAsync(CommandContext context, CancellationToken cancellationToken)
    {
        ParseResult parsed = context.Parsed;
        bool isDryRun = parsed.GetValue(_dryRun);
        if (parsed.GetValue(_replace) && !parsed.GetValue(_yes) && !isDryRun)
        {
            throw CtlException.Usage(
                "--replace overwrites and deletes the keys of the cluster of --seeds; add --yes, or check with "
                    + "--dry-run first");
        }

        string? path = parsed.GetValue(_saveLost);
        if ((path is not null || parsed.GetValue(_discardLost)) && !parsed.GetValue(_replace))
        {
            throw CtlException.Usage($"{(path is null ? _discardLost.Name : _saveLost.Name)} needs --replace");
        }

        if (path is not null && parsed.GetValue(_discardLost))
        {
            throw CtlException.Usage("--save-lost and --discard-lost exclude each other; give one of them");
        }

        await using StandbyConnection cluster = await StandbyConnection.OpenAsync(context, cancellationToken);
        await using IKvData source = await _primary.OpenAsync(context, cancellationToken);
        await using KvAdmin sourceAdmin = _primary.OpenAdministration(context);
        var setup = new StandbySetup(cluster.Data, cluster.Admin, source, sourceAdmin, TimeProvider.System)
        {
            Replaces = parsed.GetValue(_replace),
            DiscardsNewer = parsed.GetValue(_discardNewer),
            AllowsOpen = parsed.GetValue(_allowOpen),
            SequenceAdvance = parsed.GetValue(_advance),
        };
        var review = new LostWritesReview(context, cluster, source, sourceAdmin)
        {
            IsDryRun = isDryRun,
            DiscardsLost = parsed.GetValue(_discardLost),
            DiscardsNewer = setup.DiscardsNewer,
        };
        long? lostCount = await review.RunAsync(await setup.CheckAsync(cancellationToken), path, cancellationToken);
        Report report = isDryRun
            ? new Report().Fact("initialized", "done", Cell.Of(false))
            : await InitAsync(context, setup, cluster, sourceAdmin, cancellationToken);
        context.Print(report.FactNotPlain(
            "lost writes", "lost_writes", lostCount is { } count ? Cell.Of((ulong)count) : Cell.None));
    }

    private static async Task<Report> InitAsync(
        CommandContext context, StandbySetup setup, StandbyConnection cluster, KvAdmin primary,
        CancellationToken cancellationToken)
    {
        StandbyState state = await setup.RunAsync(cancellationToken);
        await TryGrantAsync(new PairAccess(cluster.Standby, primary), state.Role, cancellationToken);
        return await StandbyStatusCommand.ReportAsync(
            context, cluster, state, state.ToProgress().Problem, cancellationToken);
    }
}
