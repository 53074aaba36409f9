using System.Globalization;

namespace Kv.Client.Extensions.Tests.Recipes;

/// <summary>The table of options in docs/clients/dotnet.md has all of them, with the defaults that they have.</summary>
public sealed class OptionTableTests
{
    [Fact]
    public void Table_ListsEveryOptionWithItsDefault()
    {
        string page = File.ReadAllText(Path.Combine(RecipeTests.Root(), "docs", "clients", "dotnet.md"));
        string[][] rows =
        [
            .. page[page.IndexOf("| `KvClientOptions` |", StringComparison.Ordinal)..].Split('\n')
                .TakeWhile(line => line.StartsWith('|'))
                .Skip(2)
                .Select(line => line.Split('|', StringSplitOptions.TrimEntries)),
        ];
        var defaults = new KvClientOptions();
        var options = typeof(KvClientOptions).GetProperties()
            .Where(property => property.DeclaringType == typeof(KvClientOptions) && property.CanWrite)
            .ToDictionary(property => property.Name, property => property.GetValue(defaults));

        Assert.Equal(options.Keys.Order(), rows.Select(row => row[1].Trim('`')).Order());
        Assert.All(rows.Where(row => row[2].StartsWith('`')), row => Assert.Equal(
            Convert.ToString(options[row[1].Trim('`')], CultureInfo.InvariantCulture), row[2].Trim('`')));
    }
}
