using System.CommandLine;
using Kv.Ctl.Offline;
using Kv.Ctl.Output;

namespace Kv.Ctl.Commands;

/// <summary>
/// Looks into the data folder of a store that does not run. The libraries for that are loaded by these commands alone:
/// nothing here names their types outside of the actions.
/// </summary>
internal static class DebugCommands
{
    public static Command Build(CommandRunner runner) =>
        new("debug", "Collects diagnostics, sets the log level, and inspects the data directory of a stopped store.")
        {
            BundleCommand.Build(runner), LogLevelCommand.Build(runner),
            BuildStore(runner), BuildVerify(runner),
        };

    private static Command BuildStore(CommandRunner runner)
    {
        Argument<string> path = Path();
        var command = new Command("store", "Shows the store's identity and its regions.") { path };
        runner.Attach(command, (context, _) => Task.FromResult(Show(context, context.Parsed.GetRequiredValue(path))));
        return command;
    }

    private static Command BuildVerify(CommandRunner runner)
    {
        Argument<string> path = Path();
        var command = new Command(
            "verify",
            "Verifies all checksums, and that engine and raft log match. Exit code 6: the directory is corrupt.")
        {
            path,
        };
        runner.Attach(command, (context, cancellationToken) => Task.FromResult(
            Verify(context, context.Parsed.GetRequiredValue(path), cancellationToken)));
        return command;
    }

    private static int Show(CommandContext context, string path)
    {
        PlatformNeeds.RequireStore("kvctl debug");
        using StoreFolder folder = StoreFolder.Open(path);
        context.Print(DebugReports.Store(folder));
        return ExitCode.Success;
    }

    private static int Verify(CommandContext context, string path, CancellationToken cancellationToken)
    {
        PlatformNeeds.RequireStore("kvctl debug");
        using StoreFolder folder = StoreFolder.Open(path);
        FolderCheckup checkup = FolderCheckup.Run(folder, cancellationToken);
        context.Print(DebugReports.Checkup(folder, checkup));
        if (checkup.Findings.Count == 0)
        {
            return ExitCode.Success;
        }

        Finding first = checkup.Findings[0];
        string more = checkup.Findings.Count > 1 ? $"; and {checkup.Findings.Count - 1} more" : "";
        throw new CtlException(ExitCode.Damaged, $"{folder.Path} is corrupt: {first.Part}: {first.Reason}{more}");
    }

    private static Argument<string> Path() => new("path") { Description = "The data directory (the setting 'data')." };
}
