using System.CommandLine;
using Kv.Ctl.Output;
using Kv.Recovery.Archive;

namespace Kv.Ctl.Commands;

/// <summary>Prints the archived steps in their order.</summary>
internal sealed class ArchiveFeedCommand
{
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(200);

    private readonly Argument<string> _folder = ArchiveCommands.Folder();
    private readonly RangeOptions _range = new();

    private readonly Option<DateTimeOffset?> _at =
        PointOptions.At("Begins with all rows of the newest step up to this time (default: latest).");

    private readonly Option<FeedCursor?> _cursor = new("--cursor")
    {
        Description = "Continues after the step that has printed this cursor.",
        HelpName = "cursor",
        CustomParser = static result =>
            CommandArguments.Parse<FeedCursor?>(result, static text => FeedCursor.Parse(text)),
    };

    private readonly Option<bool> _follow = new("--follow") { Description = "Waits for new steps, until Ctrl-C." };

    public static Command Build(CommandRunner runner)
    {
        var feed = new ArchiveFeedCommand();
        var command = new Command("feed", "Prints all rows, and then each step with whole transactions, as JSON lines.")
        {
            feed._folder, feed._at, feed._cursor, feed._follow,
        };
        feed._range.AddTo(command);
        runner.Attach(command, feed.RunUntilStoppedAsync);
        return command;
    }

    private async Task<int> RunUntilStoppedAsync(CommandContext context, CancellationToken cancellationToken)
    {
        try
        {
            return await RunAsync(context, cancellationToken);
        }
        catch (OperationCanceledException) when (context.Parsed.GetValue(_follow))
        {
            // A signal is the only end of a feed that follows. Its consumer applies no step without the last line.
            return ExitCode.Success;
        }
    }

    private async Task<int> RunAsync(CommandContext context, CancellationToken cancellationToken)
    {
        ParseResult parsed = context.Parsed;
        string folder = parsed.GetRequiredValue(_folder);
        var directory = ArchiveDirectory.ForReading(folder);
        var lines = new FeedLines(context.Environment.OutputBytes);
        Client.KvRange keys = ArchiveReadCommands.KeysOf(_range.Range(parsed));
        var feed = new StepFeed(directory, directory.ReadBackups, keys, lines) { Cursor = parsed.GetValue(_cursor) };
        if (parsed.GetValue(_at) is { } at)
        {
            using RestorableMoments moments = feed.Cursor is null
                ? new RestorableMoments(directory, directory.ReadBackups(), TimeProvider.System.GetUtcNow())
                : throw CtlException.Usage("--at and --cursor both say where the feed begins; give one of the two");
            ArchiveMoment first = moments.FindStep(at) ?? throw CtlException.Failure(
                $"{folder} has no restorable step up to that time; see 'kvctl backup list {folder} --spans'");
            await feed.ResetAsync(first, cancellationToken);
        }

        bool isCurrent = await feed.CatchUpAsync(cancellationToken);
        while (parsed.GetValue(_follow))
        {
            await Task.Delay(FollowInterval, cancellationToken);
            isCurrent = await feed.CatchUpAsync(cancellationToken);
        }

        return isCurrent ? ExitCode.Success : throw CtlException.Failure(
            $"the newest timeline of {folder} has no restorable step yet; see the log of 'kvctl archive run'");
    }
}
