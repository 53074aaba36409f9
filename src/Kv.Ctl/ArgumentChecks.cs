using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using Kv.Ctl.Commands;
using Kv.Ctl.Text;
using Kv.Recovery.Text;

namespace Kv.Ctl;

/// <summary>
/// Finds arguments that the parser accepts, but that would be stored as something else than was meant.
/// </summary>
internal static partial class ArgumentChecks
{
    /// <summary>The reason to reject the command line; null if there is none.</summary>
    public static string? FindFault(IReadOnlyList<string> args, ParseResult parsed)
    {
        if (parsed.CommandResult.Command.Hidden)
        {
            return null;
        }

        if (FindEmptyOption(args.Take(args.Count - LockCommand.ProgramWords(parsed).Count)) is { } empty)
        {
            return empty;
        }

        // What follows the program of 'lock' is that program's business.
        IReadOnlyList<Token> words = LockCommand.ProgramWords(parsed);
        var passedOn = new HashSet<Token>(words.Skip(1), ReferenceEqualityComparer.Instance);
        bool isLiteral = false;
        foreach (Token token in parsed.Tokens.Where(token => !passedOn.Contains(token)))
        {
            isLiteral |= token.Type == TokenType.DoubleDash;
            if (!ArgumentBytes.IsUtf8(token.Value) && !words.Contains(token))
            {
                return $"an argument is not UTF-8; as a key or value, write {ByteText.HexPrefix}"
                    + Convert.ToHexStringLower(ArgumentBytes.Encode(token.Value));
            }

            if (!isLiteral && token.Type == TokenType.Argument
                && IsLikeOption(token.Value, parsed.RootCommandResult.Command) && args.Contains(token.Value))
            {
                return $"'{token.Value}' is not valid here as an option; as a key or value, write "
                    + ByteText.TextPrefix + token.Value;
            }
        }

        return FindUrl(parsed.RootCommandResult) is { } url
            ? $"'{url}' is a URL, and kvctl reads and writes only local files; give a path, and copy the files with "
                + $"another tool, such as restic. For a directory of that name, write ./{url}"
            : null;
    }

    /// <summary>For <c>--prefix=$UNSET</c> the parser would take the next argument as the value.</summary>
    public static string? FindEmptyOption(IEnumerable<string> args) =>
        args.TakeWhile(static arg => arg != "--").FirstOrDefault(EmptyOptionShape().IsMatch) is { } option
            ? $"'{option}' has no value, as after a variable that is not set; give it one, or leave it out"
            : null;

    /// <summary>The first argument that stands for a file or a directory, and is a URL.</summary>
    private static string? FindUrl(SymbolResult result)
    {
        if (result is CommandResult command)
        {
            return command.Children.Select(FindUrl).FirstOrDefault(static url => url is not null);
        }

        string? valueName = result switch
        {
            ArgumentResult argument => argument.Argument.Name,
            OptionResult option => option.Option.HelpName,
            _ => null,
        };
        return valueName is "file" or "dir" or "path" or "checkpoint"
            ? result.Tokens.Select(static token => token.Value).FirstOrDefault(UrlShape().IsMatch)
            : null;
    }

    /// <summary>Negative numbers and values such as <c>-Xmx2g</c> are not.</summary>
    private static bool IsLikeOption(string text, Command root) => OptionShape().IsMatch(text)
        || (text.StartsWith('-') && HasOption(root, "-" + text.Split('=')[0]));

    private static bool HasOption(Command command, string name) =>
        command.Options.Any(option => option.Name == name) || command.Subcommands.Any(one => HasOption(one, name));

    // Restic puts the kind of repository first, as in s3:host/bucket.
    [GeneratedRegex(@"^([A-Za-z][A-Za-z0-9+.-]+://|(s3|gs|b2|azure|swift|sftp|rest|rclone):)")]
    private static partial Regex UrlShape();

    [GeneratedRegex(@"^--[A-Za-z][\w-]*=$")]
    private static partial Regex EmptyOptionShape();

    // Word processors and chats turn two hyphens into a dash.
    [GeneratedRegex(@"^(-[A-Za-z]|(--|[\u2013\u2014])[A-Za-z][\w-]*(=\S*)?)$")]
    private static partial Regex OptionShape();
}
