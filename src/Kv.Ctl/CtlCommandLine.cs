using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using Kv.Ctl.Commands;
using Kv.Recovery.Text;

namespace Kv.Ctl;

/// <summary>kvctl's command line as a whole: what is parsed, how it runs, how errors are told.</summary>
internal static class CtlCommandLine
{
    /// <summary>
    /// From Ctrl-C or SIGTERM to the forced end of the process: a playground waits 30 s for its stores and then still
    /// says which of them did not stop.
    /// </summary>
    private static readonly TimeSpan TerminationTimeout = TimeSpan.FromSeconds(40);

    internal static readonly ParserConfiguration Parser = new()
    {
        // A key may begin with '@': that is no file of arguments.
        ResponseFileTokenReplacer = null,
        EnablePosixBundling = false,
    };

    /// <summary>Runs one command and returns its exit code (see <see cref="ExitCode"/>).</summary>
    public static async Task<int> RunAsync(
        IReadOnlyList<string> args, CtlEnvironment environment, CancellationToken cancellationToken = default)
    {
        ParseResult parsed;
        try
        {
            parsed = Build(environment).Parse(args, Parser);
        }
        catch (InvalidOperationException cause)
        {
            // A validator has asked for an option whose value is missing or wrong.
            string what = ArgumentChecks.FindEmptyOption(args) ?? cause.Message.TrimEnd('.');
            await environment.Error.WriteLineAsync($"kvctl: {MessageText.OneLine(what)}; see 'kvctl --help'");
            return ExitCode.Usage;
        }

        string? fault = parsed.Action is HelpAction ? null : ArgumentChecks.FindFault(args, parsed);
        if (parsed.Action is ParseErrorAction || fault is not null)
        {
            string command = Path(parsed.CommandResult.Command);
            string what = parsed.UnmatchedTokens is [var unknown, ..]
                ? $"'{unknown}' is not a command, option or argument of '{command}'"
                : fault ?? parsed.Errors[0].Message.TrimEnd('.');
            await environment.Error.WriteLineAsync($"kvctl: {MessageText.OneLine(what)}; see '{command} --help'");
            return ExitCode.Usage;
        }

        if (parsed.Action is HelpAction)
        {
            HelpDefaults.Hide(parsed.RootCommandResult.Command);

            // The library would print "backup <dir> list <dir>".
            foreach (Argument outer in parsed.CommandResult.Command.Parents.OfType<Command>()
                .SelectMany(static parent => parent.Arguments))
            {
                outer.Hidden = true;
            }
        }

        try
        {
            if (parsed is { Action: HelpAction, CommandResult.Command: RootCommand })
            {
                RootHelp.Write(parsed, environment.Output);
                await environment.Output.FlushAsync(CancellationToken.None);
                return ExitCode.Success;
            }

            int exitCode = await parsed.InvokeAsync(
                new InvocationConfiguration
                {
                    Output = environment.Output,
                    Error = environment.Error,
                    EnableDefaultExceptionHandler = false,
                    ProcessTerminationTimeout = LockCommand.IsGiven(parsed) ? null : TerminationTimeout,
                },
                cancellationToken);
            await environment.Output.FlushAsync(CancellationToken.None);
            return exitCode;
        }
        catch (IOException cause)
        {
            // What the command had to say did not get out, or not all of it.
            await environment.Error.WriteLineAsync("kvctl: " + MessageText.OneLine(cause.Message));
            return ExitCode.Failure;
        }
    }

    public static RootCommand Build(CtlEnvironment environment)
    {
        var root = new RootCommand(
            """
            Reads, writes and administers a KvStore cluster, and runs a playground on this machine.

            Keys and values are text, 0x… (hexadecimal), b64:… (base64), or text:… for text that looks like these.
            Exit codes: 0 done, 1 failed, 2 wrong usage, 3 no such key (get, exists),
            4 outcome not known, 5 a condition failed or a lock is held, 6 corrupt (… verify),
            7 unhealthy (cluster check, store can-stop, standby status --lag-max),
            8 taken over (standby send, apply), 130 stopped.
            """);
        for (int i = 0; i < root.Options.Count; i++)
        {
            // Without "/h" and "/?", which are keys like others.
            if (root.Options[i] is HelpOption)
            {
                root.Options[i] = new HelpOption("--help", "-h") { Description = "Shows this text." };
            }
        }

        var globals = new GlobalOptions(environment);
        globals.AddTo(root);
        var runner = new CommandRunner(environment, globals);
        root.Add(PutCommand.Build(runner));
        root.Add(GetCommand.Build(runner));
        root.Add(ExistsCommand.Build(runner));
        root.Add(GetPutCommand.Build(runner));
        root.Add(AddCommand.Build(runner));
        root.Add(AppendCommand.Build(runner));
        root.Add(LockCommand.Build(runner));
        root.Add(TxnCommand.Build(runner));
        root.Add(DeleteCommand.Build(runner));
        root.Add(DeleteRangeCommand.Build(runner));
        root.Add(ScanCommand.Build(runner));
        root.Add(CountCommand.Build(runner));
        root.Add(ListCommand.Build(runner));
        root.Add(WatchCommand.Build(runner));
        root.Add(SequenceCommands.Build(runner));
        root.Add(QueueCommands.Build(runner));
        root.Add(ImportCommand.Build(runner));
        root.Add(ExportCommand.Build(runner));
        root.Add(BackupCommands.Build(runner));
        root.Add(RestoreCommand.Build(runner));
        root.Add(ArchiveCommands.Build(runner));
        root.Add(StandbyCommands.Build(runner));
        root.Add(ClusterCommands.Build(runner));
        root.Add(StoreCommands.Build(runner));
        root.Add(RegionCommands.Build(runner));
        root.Add(TraceCommand.Build(new CommandRunner(environment, globals) { Traces = true }));
        root.Add(TopCommand.Build(runner));
        root.Add(DuCommand.Build(runner));
        root.Add(QuotaCommands.Build(runner));
        root.Add(HotCommands.Build(runner));
        root.Add(ExplainCommands.Build(runner));
        root.Add(OperatorCommands.Build(runner));
        root.Add(SchedulerCommands.Build(runner));
        root.Add(PlacementRulesCommands.Build(runner));
        root.Add(ConfigCommands.Build(runner));
        root.Add(Access.UserCommands.Build(runner));
        root.Add(Access.RoleCommands.Build(runner));
        root.Add(Access.AccessCommands.Build(runner));
        root.Add(UpgradeCommands.Build(runner));
        root.Add(UnsafeCommands.Build(runner));
        root.Add(PlaygroundCommand.Build(runner));
        root.Add(DebugCommands.Build(runner));
        root.Add(CertCommands.Build(runner));
        CompletionCommands.AddTo(root, runner);
        return root;
    }

    private static string Path(Command command)
    {
        string path = command is RootCommand ? "kvctl" : command.Name;
        return command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? $"{Path(parent)} {path}" : path;
    }
}
