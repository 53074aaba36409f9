using System.Text.RegularExpressions;

namespace Kv.Tidy.Tests.Rules;

/// <summary>What the pages point at exists, and a law that code cites is written down.</summary>
public static partial class DocsRule
{
    public static bool IsPage(SourceFile file) => file.Path.EndsWith(".md", StringComparison.Ordinal);

    public static IEnumerable<Finding> CheckLinks(SourceFile page, Func<string, bool> exists)
    {
        string folder = page.Path.Contains('/') ? page.Path[..page.Path.LastIndexOf('/')] : "";
        for (int i = 0; i < page.Lines.Length; i++)
        {
            foreach (Match link in Link().Matches(page.Lines[i]))
            {
                string target = link.Groups[1].Value.Split('#')[0];
                bool isOurs = target.Length > 0 && !target.Contains("://", StringComparison.Ordinal);
                if (isOurs && !exists(Resolve(folder, target)))
                {
                    yield return page.At(i + 1, "docs", $"points at {target}, which is not there");
                }
            }
        }
    }

    /// <summary>A link to a section needs a heading of that name.</summary>
    public static IEnumerable<Finding> CheckSections(SourceFile page, Func<string, SourceFile?> find)
    {
        string directory = Path.GetDirectoryName(page.Path)!.Replace('\\', '/');
        for (int i = 0; i < page.Lines.Length; i++)
        {
            foreach (string link in Link().Matches(page.Lines[i]).Select(match => match.Groups[1].Value))
            {
                if (link.Split('#') is [var path, var section]
                    && (path.Length == 0 ? page : find(Resolve(directory, path))) is { } target
                    && !target.Lines.Any(line => line.StartsWith('#') && SectionName(line) == section))
                {
                    yield return page.At(i + 1, "docs", $"links to {link}, which has no such heading");
                }
            }
        }
    }

    /// <summary>`src/…` and the like in a page's text; what a build makes is not looked for.</summary>
    public static IEnumerable<Finding> CheckPaths(SourceFile page, Func<string, bool> exists)
    {
        for (int i = 0; i < page.Lines.Length; i++)
        {
            foreach (string path in PathInText().Matches(page.Lines[i]).Select(static match => match.Groups[1].Value))
            {
                if (!path.Contains("/bin/", StringComparison.Ordinal) && !exists(path))
                {
                    yield return page.At(i + 1, "docs", $"names {path}, which is not there");
                }
            }
        }
    }

    /// <summary>`Read law` or `(Cut and Truth laws)` in a comment or a text must be in the index of laws.</summary>
    public static IEnumerable<Finding> CheckLaws(SourceFile file, IReadOnlySet<string> laws)
    {
        for (int i = 0; i < file.Lines.Length; i++)
        {
            foreach (Match citation in LawCitation().Matches(file.Lines[i]))
            {
                string law = citation.Groups[1].Value;
                if (!laws.Contains(law))
                {
                    yield return file.At(i + 1, "laws", $"there is no {law} law in docs/internals/laws.md");
                }
            }
        }
    }

    /// <summary>The names in the headings that open a law: <c>## Read law</c>.</summary>
    public static IReadOnlySet<string> LawsOf(string page) =>
        LawTitle().Matches(page).Select(match => match.Groups[1].Value).ToHashSet();

    private static string SectionName(string heading) => string.Concat(
        heading.TrimStart('#', ' ').Where(c => char.IsLetterOrDigit(c) || c is ' ' or '-')
            .Select(c => c == ' ' ? '-' : char.ToLowerInvariant(c)));

    private static string Resolve(string folder, string target)
    {
        var parts = new List<string>(folder.Split('/', StringSplitOptions.RemoveEmptyEntries));
        foreach (string part in target.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            if (part == ".." && parts.Count > 0)
            {
                parts.RemoveAt(parts.Count - 1);
            }
            else if (part != ".")
            {
                parts.Add(part);
            }
        }

        return string.Join('/', parts);
    }

    [GeneratedRegex(@"\]\(([^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"`((?:src|tests|samples|bench|eng|config|docs)/[\w./-]+)`")]
    private static partial Regex PathInText();

    [GeneratedRegex(@"\b(?!The |This |That |Each |Every |No |Any )(System region|[A-Z][a-z]+) laws?\b")]
    private static partial Regex LawCitation();

    [GeneratedRegex(@"(?m)^## (System region|[A-Z][a-z]+) law$")]
    private static partial Regex LawTitle();
}
