using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Completion;
using Kv.Ctl.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>
/// What shells need to complete command lines of kvctl: a script for each, and the command that it calls.
/// </summary>
internal static class CompletionCommands
{
    private const string Shells = "bash|zsh|fish|powershell";

    /// <summary>Tells the script to let the shell complete a path.</summary>
    private const string PathMark = ":path";

    /// <summary>A person waits at the prompt: what takes longer is not suggested.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    public static void AddTo(RootCommand root, CommandRunner runner)
    {
        root.Add(BuildScript(runner));
        root.Add(BuildComplete(root, runner));
    }

    private static Command BuildScript(CommandRunner runner)
    {
        var shell = new Argument<string>("shell")
        {
            Description = $"{Shells}.",
            CustomParser = result => CommandArguments.Parse(
                result, text => Shells.Split('|').Contains(Choices.Plain(text))
                    ? Choices.Plain(text)
                    : throw new FormatException($"'{text}' is not a supported shell: {Shells}")),
        };
        var command = new Command(
            "completion", "Prints the script that makes a shell complete commands, options and ids.") { shell };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            string name = context.Parsed.GetRequiredValue(shell);
            using Stream script = typeof(CompletionCommands).Assembly.GetManifestResourceStream($"completion.{name}")!;
            using var text = new StreamReader(script);
            await context.Environment.Output.WriteAsync(await text.ReadToEndAsync(cancellationToken));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildComplete(RootCommand root, CommandRunner runner)
    {
        var words = new Argument<string[]>("word") { Arity = ArgumentArity.ZeroOrMore };
        var command = new Command("complete", "Prints the completions at the cursor, for the scripts of 'completion'.")
        {
            words,
        };
        command.Hidden = true;
        runner.Attach(command, async (context, cancellationToken) =>
        {
            string[] typed = context.Parsed.GetValue(words) ?? [];
            Completer.Place place = Completer.Find(root, typed);
            ValueKind kind = place.Value is null ? ValueKind.Free : ValueKinds.Of(place.Value);
            IReadOnlyList<Suggestion> found = kind switch
            {
                ValueKind.Path => [new Suggestion(PathMark, "")],
                ValueKind.Words => [.. WordsOf(place.Value!).Where(
                    word => word.Text.StartsWith(place.Typed, StringComparison.Ordinal))],
                ValueKind.Free => place.Words,
                _ => await AskAsync(context, runner.Connection(root, typed), kind, place.Typed, cancellationToken),
            };
            foreach (Suggestion suggestion in found)
            {
                await context.Environment.Output.WriteLineAsync(
                    $"{place.Before}{suggestion.Text}\t{MessageText.OneLine(suggestion.Description)}");
            }

            return ExitCode.Success;
        });
        return command;
    }

    // As the help lists them, such as "text|kvctl"; a single letter there stands for any number.
    private static IEnumerable<Suggestion> WordsOf(Symbol symbol) =>
        (symbol is Option { HelpName: { } words } ? words.TrimEnd(' ', '.') : Shells).Split('|')
            .Where(static word => word.Length > 1).Select(static word => new Suggestion(word, ""));

    // Without an answer there is nothing to suggest, and no place to say why.
    private static async Task<IReadOnlyList<Suggestion>> AskAsync(
        CommandContext context, ConnectionSettings connection, ValueKind kind, string typed,
        CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Patience);
        await using KvAdmin admin = context.Environment.OpenAdministration(connection with { Timeout = Patience });
        try
        {
            return await ClusterValues.FindAsync(admin, kind, typed, limit.Token);
        }
        catch (Exception cause) when (cause is Client.KvException or OperationCanceledException)
        {
            return [];
        }
    }
}
