using System.CommandLine;
using System.CommandLine.Parsing;
using Kv.Base;
using Kv.Ctl.Output;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>The range of keys that a command takes: a prefix, or a start and an end.</summary>
internal sealed class RangeOptions
{
    public Option<byte[]?> Prefix { get; } =
        CommandArguments.KeyOption("--prefix", "Selects the keys with this prefix.");

    public Option<byte[]?> Start { get; } = CommandArguments.KeyOption("--start", "The first key (inclusive).");

    public Option<byte[]?> End { get; } = CommandArguments.KeyOption("--end", "The end key (exclusive).");

    /// <summary>Whether an empty argument is an error, since an unset variable would widen the range.</summary>
    public bool RejectsEmpty { get; init; }

    /// <summary>Tables show an open bound as a word, which is a valid key too.</summary>
    public static void WarnOfPastedOpenBound(CommandContext context)
    {
        if (FindPastedOpenBound(context.Parsed.CommandResult) is { } bound)
        {
            context.Warn(
                $"{bound} {AdminReports.OpenBound} is the key with that text, so the range may lack keys that you "
                    + "meant; for an open bound, leave out the option");
        }
    }

    public void AddTo(Command command)
    {
        command.Options.Add(Prefix);
        command.Options.Add(Start);
        command.Options.Add(End);
        command.Validators.Add(result =>
        {
            byte[]? start = CommandArguments.KeyOrNull(result, Start);
            byte[]? end = CommandArguments.KeyOrNull(result, End);
            if (RejectsEmpty && FindEmpty(result) is { } empty)
            {
                bool hasAll = command.Options.Any(static option => option.Name == "--all");
                result.AddError(
                    $"{empty} is empty, as after a variable that is not set; give it a value, or leave it out"
                        + (hasAll ? " (--all selects every key)" : ""));
            }
            else if (RejectsEmpty && FindPastedOpenBound(result) is { } pasted)
            {
                result.AddError(
                    $"{pasted} {AdminReports.OpenBound} is no open bound: leave out the option, or write "
                        + $"{ByteText.TextPrefix}{AdminReports.OpenBound} for the key with that text");
            }
            else if (CommandArguments.KeyOrNull(result, Prefix) is not null && (start is not null || end is not null))
            {
                result.AddError("--prefix is a range of its own; leave out --start and --end");
            }
            else if (start is not null && end is { Length: > 0 } && KeyOrder.Instance.Compare(start, end) > 0)
            {
                bool canReverse = command.Options.Any(static option => option.Name == "--reverse");
                result.AddError(
                    $"the start {ByteText.Format(start)} is after the end {ByteText.Format(end)}; swap them"
                        + (canReverse ? " (--reverse reverses the order)" : ""));
            }
        });
    }

    /// <summary>Whether any of the options is given.</summary>
    public bool IsGiven(CommandResult result) =>
        result.GetResult(Prefix) is { Implicit: false } || result.GetResult(Start) is { Implicit: false }
            || result.GetResult(End) is { Implicit: false };

    public ScanRange Range(ParseResult parsed)
    {
        if (CommandArguments.KeyOrNull(parsed.CommandResult, Prefix) is { } prefix)
        {
            return ScanRange.OfPrefix(prefix);
        }

        // An empty end is what kvctl prints for a region without one: to the last key.
        byte[]? end = CommandArguments.KeyOrNull(parsed.CommandResult, End);
        return new ScanRange(
            CommandArguments.KeyOrNull(parsed.CommandResult, Start) ?? [], end is { Length: > 0 } ? end : null);
    }

    private static string? FindPastedOpenBound(CommandResult result) => result.Children.OfType<OptionResult>()
        .FirstOrDefault(static bound =>
            bound is { Option.Name: "--start" or "--end", Tokens: [{ Value: AdminReports.OpenBound }] })
        ?.Option.Name;

    private string? FindEmpty(CommandResult result) =>
        new[] { Prefix, Start, End }.FirstOrDefault(option => CommandArguments.KeyOrNull(result, option) is [])?.Name;
}
