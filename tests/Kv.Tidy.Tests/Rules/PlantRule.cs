using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Kv.Tidy.Tests.Rules;

/// <summary>
/// Planted bugs: each has a line that says what is wrong and what finds it, and a patch that still applies. The product
/// itself shows its readers none.
/// </summary>
public static partial class PlantRule
{
    public const string ListPath = "eng/plants.txt";

    public const string Folder = "tests/plants";

    private const string Name = "plants";

    /// <param name="list">The file at <see cref="ListPath"/>.</param>
    /// <param name="patches">The names of the files in <see cref="Folder"/>.</param>
    public static IEnumerable<Finding> Check(SourceFile list, IReadOnlyCollection<string> patches)
    {
        var listed = new HashSet<string>(StringComparer.Ordinal);
        for (int i = 0; i < list.Lines.Length; i++)
        {
            string line = list.Lines[i];
            if (line.Length == 0 || line.StartsWith('#'))
            {
                continue;
            }

            string symbol = line.Split('|')[0].Trim();
            if (!Row().IsMatch(line) || !listed.Add(symbol))
            {
                yield return list.At(
                    i + 1, Name,
                    "a line is 'symbol | sim, standby, archive, switchover, parallel, outage, operators, raft or a "
                        + "test class | what is wrong'");
            }
            else if (!patches.Contains($"{symbol}.patch"))
            {
                yield return list.At(i + 1, Name, $"there is no {Folder}/{symbol}.patch");
            }
        }

        foreach (string patch in patches)
        {
            if (!listed.Contains(Path.GetFileNameWithoutExtension(patch)))
            {
                yield return list.At(1, Name, $"nothing is said of {Folder}/{patch}");
            }
        }
    }

    /// <summary>Bugs are planted by patches alone.</summary>
    public static IEnumerable<Finding> CheckSource(SourceFile file)
    {
        for (int i = 0; i < file.Lines.Length; i++)
        {
            if (Condition().IsMatch(file.Lines[i]))
            {
                yield return file.At(i + 1, Name, $"a planted bug belongs into a patch in {Folder}");
            }
        }
    }

    /// <summary>What git says of a patch that does not apply to the sources as they are; null = it applies.</summary>
    public static string? WhyNotApplied(string root, string patch)
    {
        var start = new ProcessStartInfo("git", ["apply", "--check", $"{Folder}/{patch}"])
        {
            WorkingDirectory = root,
            RedirectStandardError = true,
        };
        using Process git = TestScope.Start(start);
        string error = git.StandardError.ReadToEnd();
        git.WaitForExit();
        return git.ExitCode == 0 ? null : $"{patch}: {error.Trim()}";
    }

    [GeneratedRegex(
        @"^[A-Z][A-Z0-9_]* \| (sim|standby|archive|switchover|parallel|outage|operators|raft|"
            + @"[A-Z]\w*\.\w+Tests|Kv\.[\w.]+\.Tests/(\w+\.)?\w+Tests) \| \S.*$")]
    private static partial Regex Row();

    [GeneratedRegex(@"^\s*#\s*(if|elif)\b.*\bPLANT_")]
    private static partial Regex Condition();
}
