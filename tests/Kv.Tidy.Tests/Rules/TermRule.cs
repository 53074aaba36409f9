using System.Text.RegularExpressions;

namespace Kv.Tidy.Tests.Rules;

/// <summary>Docs, help and API comments use the standard terms of docs/internals/style.md.</summary>
public static partial class TermRule
{
    private static readonly string[] HelpDirectories =
        ["src/Kv.Ctl/Commands/", "src/Kv.Server/Options/", "src/Kv.Server/Metrics/"];

    public static IEnumerable<Finding> Check(SourceFile file)
    {
        for (int i = 0; i < file.Lines.Length; i++)
        {
            if (Substitute().Match(UserText(file, file.Lines[i])) is { Success: true } match)
            {
                yield return file.At(i + 1, "terms", $"'{match.Value}': use the term of docs/internals/style.md");
            }
        }
    }

    private static string UserText(SourceFile file, string line) =>
        DocsRule.IsPage(file) || file.Path.Contains("/proto/kv/v1/", StringComparison.Ordinal)
            ? Code().Replace(line, "")
            : HelpDirectories.Any(directory => file.Path.StartsWith(directory, StringComparison.Ordinal))
                ? string.Concat(Literal().Matches(line).Select(match => match.Value))
                : "";

    [GeneratedRegex(
        @"\b(values? that ends?|founded(?![.])|data folder|refused by name|in force|under way|goes on|for good"
            + @"|for ever|anew|whoever|somebody|shall)\b",
        RegexOptions.IgnoreCase)]
    private static partial Regex Substitute();

    [GeneratedRegex("`[^`]*`")]
    private static partial Regex Code();

    [GeneratedRegex("\"[^\"]*\"")]
    private static partial Regex Literal();
}
