using System.Text.RegularExpressions;
using Kv.Cluster.Tests.Conformance;

namespace Kv.Cluster.Tests.Foreign;

/// <summary>The libraries' own tests, and their pages. eng/clients.sh has their tool chains.</summary>
[Clients]
public sealed class LibraryTests
{
    public static TheoryData<string> Libraries => [.. Driver.Libraries];

    [Theory]
    [MemberData(nameof(Libraries))]
    public async Task ItsOwnTests_Pass(string library)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1);

        await Examples.RunAsync("bash", $"eng/clients.sh --test {library}", cluster.Stores);
    }

    /// <summary>The first example is a whole program. The others continue it, each in a block of its own.</summary>
    [Theory]
    [InlineData("typescript", "ts", "kv.close();")]
    [InlineData("java", "java", "    }\n  }\n}")]
    [InlineData("go", "go", "}\n\nfunc check(")]
    public async Task InstalledOutsideTheCheckout_RunsItsPage(string library, string language, string end)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1);
        string page = $"clients/{library}/README.md";
        string[] examples = [.. Examples.Of(page).Where(one => one.Language == language).Select(one => one.Code)];
        string blocks = string.Concat(examples[1..].Select(static code => $"{{\n{code}}}\n"));
        string all = examples[0].Insert(examples[0].LastIndexOf(end, StringComparison.Ordinal), blocks);
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder["first"], examples[0]);
        File.WriteAllText(folder["all"], all);

        string printed = await Examples.RunAsync(
            "bash", $"eng/clients.sh --try {library} '{folder.Path}'", cluster.Stores);

        string[] expected =
            [.. Regex.Matches(examples[0] + all, "// prints (.*)").Select(one => Regex.Escape(one.Groups[1].Value))];
        Assert.True(expected.Length > 8 && Regex.IsMatch(printed, "(?s)" + string.Join(".*", expected)), printed);
    }
}
