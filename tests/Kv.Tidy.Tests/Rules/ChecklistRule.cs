using System.Text.RegularExpressions;

namespace Kv.Tidy.Tests.Rules;

/// <summary>
/// Bugs have tests: each row of the checklist has one that carries the row in its name, so that it can be run by it.
/// A planted bug named by letter and number is one of these rows; a test class that is to find a planted bug exists.
/// </summary>
public static partial class ChecklistRule
{
    public const string PagePath = "tests/known-bugs.md";

    private const string Name = "checklist";

    public static IEnumerable<Finding> Check(SourceFile page, SourceFile plants, IReadOnlyList<SourceFile> sources)
    {
        HashSet<string> tested =
        [
            .. sources.Where(static file => file.IsTestCode)
                .SelectMany(static file => TestMethod().Matches(file.Text))
                .SelectMany(static match => match.Groups[1].Value.Split('_')),
        ];
        var rows = new HashSet<string>(StringComparer.Ordinal);
        for (int i = 0; i < page.Lines.Length; i++)
        {
            foreach (string row in PageRow().Match(page.Lines[i]).Groups[1].Captures.Select(static row => row.Value))
            {
                rows.Add(row);
                if (!tested.Contains(row))
                {
                    yield return page.At(i + 1, Name, $"no test has {row} in its name");
                }
            }
        }

        for (int i = 0; i < plants.Lines.Length; i++)
        {
            string[] cells = plants.Lines[i].Split('|', StringSplitOptions.TrimEntries);
            if (cells.Length < 3 || cells[0].StartsWith('#'))
            {
                continue;
            }

            if (RowName().IsMatch(cells[0]) && !rows.Contains(cells[0]))
            {
                yield return plants.At(i + 1, Name, $"{cells[0]} is no row of {PagePath}");
            }

            string[] place = cells[1].Split('/');
            string path =
                $"tests/{(place.Length > 1 ? place[0] : "Kv.Store.Tests")}/{place[^1].Replace('.', '/')}.cs";
            if (cells[1].Contains('.', StringComparison.Ordinal) && sources.All(file => file.Path != path))
            {
                yield return plants.At(i + 1, Name, $"there is no {path} to find {cells[0]}");
            }
        }
    }

    [GeneratedRegex(@"^\| (?:([A-H][0-9]+)(?:, )?)+ \|")]
    private static partial Regex PageRow();

    [GeneratedRegex("^[A-H][0-9]+$")]
    private static partial Regex RowName();

    [GeneratedRegex(@"\b(?:void|Task) ([A-Za-z0-9_]+)\(")]
    private static partial Regex TestMethod();
}
