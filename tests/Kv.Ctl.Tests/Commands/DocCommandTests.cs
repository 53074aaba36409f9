using System.CommandLine;
using System.Text.RegularExpressions;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Commands;

public sealed class DocCommandTests
{
    private static readonly string Docs = Path.Combine(AppContext.BaseDirectory, "../../../../../docs");

    [Fact]
    public void ReferencePage_ListsEveryCommand()
    {
        string section = File.ReadAllText($"{Docs}/reference/kvctl.md").Split("## Commands\n")[1].Split("\n\n")[0];

        Assert.Equal(
            CtlCommandLine.Build(CtlRun.Bare).Subcommands.Where(one => !one.Hidden).Select(one => one.Name).Order(),
            Regex.Matches(section, "`([a-z-]+)`").Select(match => match.Groups[1].Value).Order());
    }

    [Fact]
    public void HelpOfTrace_PromisesNoResult() => Assert.All(
        CtlCommandLine.Build(CtlRun.Bare).Subcommands.Single(one => one.Name == "trace").Subcommands,
        traced => Assert.EndsWith("instead of its result.", traced.Description, StringComparison.Ordinal));

    [Fact]
    public void CommandsOfTheDocs_UseOnlyExistingSubcommandsAndOptions()
    {
        RootCommand root = CtlCommandLine.Build(CtlRun.Bare);
        string[] lines =
        [
            .. Directory.GetFiles(Docs, "*.md", SearchOption.AllDirectories)
                .SelectMany(page => Regex.Matches(File.ReadAllText(page), @"(?m)(?:`|^ *)kvctl ([a-z][^`\n>&\\]*)"))
                .Where(match => match.Value[0] is '`' or ' ').Select(match => match.Groups[1].Value)
                // The standby page has shell functions that print the options of a site.
                .Select(line => Regex.Replace(line, @"\$\(site [^)]*\)", "--seeds site:7400"))
                .Select(line => Regex.Replace(line, @"\$\(primary [^)]*\)", "--primary site:7400")),
        ];

        Assert.True(lines.Length > 50, $"only {lines.Length} commands were found");
        Assert.All(lines, line => Assert.Empty(root.Parse(line, CtlCommandLine.Parser).UnmatchedTokens));
    }
}
