using Kv.Protocol;
using Kv.Server.Folder;

namespace Kv.Server.Tests;

public sealed class ChangelogTests
{
    /// <summary>Scripts and people look versions up in this table.</summary>
    [Fact]
    public void TableOfReleases_BeginsWithThisBuild_AndEachUpgradeHasASection()
    {
        string[] lines = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "../../../../../CHANGELOG.md"));
        string[][] rows =
        [
            .. lines.TakeWhile(static line => !line.StartsWith("## ", StringComparison.Ordinal))
                .Where(static line => line.StartsWith('|')).Skip(2)
                .Select(static line => line.Split('|', StringSplitOptions.TrimEntries)[1..]),
        ];

        Assert.Equal(typeof(FolderMeta).Assembly.GetName().Version!.ToString(3), rows[0][0]);
        Assert.Equal($"{FolderMeta.FormatVersion}", rows[0][2]);
        Assert.Equal($"{ProtocolVersion.Newest}", rows[0][3]);
        Assert.All(rows[..^1], row => Assert.Contains($"## {row[0]}", lines));
    }

    [Fact]
    public void ThisBuild_HasItsSectionsInOrder_AndEarlierReleasesOnlyWhatAnUpgradeNeeds()
    {
        string text = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "../../../../../CHANGELOG.md"));
        string[] sections =
        [
            .. text.Split("\n## ").Skip(1).Select(release =>
                string.Concat(release.Split("\n### ").Skip(1).Select(section => section.Split('\n')[0]))),
        ];

        Assert.Matches("^(Data safety)?(Upgrade)?(Added)?(Changed)?(Fixed)?$", sections[0]);
        Assert.All(sections[1..], earlier => Assert.Matches("^(Data safety)?(Upgrade)?$", earlier));
    }
}
