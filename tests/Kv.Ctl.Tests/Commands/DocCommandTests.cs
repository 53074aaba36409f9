using System.CommandLine;
using System.Text.RegularExpressions;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Commands;

public sealed class DocCommandTests
{
    [Fact]
    public void CommandsOfTheDocs_UseOnlyExistingSubcommandsAndOptions()
    {
        RootCommand root = CtlCommandLine.Build(CtlRun.Bare);
        string[] lines =
        [
            .. Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "../../../../../docs"), "*.md")
                .SelectMany(page => Regex.Matches(File.ReadAllText(page), @"(?m)(?:`|^ *)kvctl ([a-z][^`\n>\\]*)"))
                .Where(match => match.Value[0] is '`' or ' ').Select(match => match.Groups[1].Value),
        ];

        Assert.True(lines.Length > 50, $"only {lines.Length} commands were found");
        Assert.All(lines, line => Assert.Empty(root.Parse(line, CtlCommandLine.Parser).UnmatchedTokens));
    }
}
