using System.Text.RegularExpressions;

namespace Kv.Runner;

/// <summary>The test projects and their areas. It reads the sources, since the projects may not be built yet.</summary>
internal static class TestNames
{
    public static IEnumerable<string> Projects() =>
        Directory.GetDirectories("tests", "*.Tests").Select(folder => Path.GetFileName(folder))
            .Order(StringComparer.Ordinal);

    /// <summary>The directories and classes of a project's tests.</summary>
    public static IEnumerable<string> AreasOf(string project)
    {
        var declaration = new Regex(
            $@"(?m)^namespace {Regex.Escape(project)}\.(?<area>.+);|^public [a-z ]*class (?<area>\w+Tests)\b");
        return Directory.EnumerateFiles(Path.Combine("tests", project), "*Tests.cs", SearchOption.AllDirectories)
            .SelectMany(path => declaration.Matches(File.ReadAllText(path)))
            .Select(match => match.Groups["area"].Value);
    }

    /// <summary>Finds the project or area that is given in any case, as a path, or with its namespace.</summary>
    public static string Resolve(string argument)
    {
        const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;
        string name = Path.GetFileName(Path.TrimEndingDirectorySeparator(argument));
        if (name.EndsWith(".cs", AnyCase))
        {
            // Also for a part of a class, such as KvctlTests.Placement.cs.
            name = name.Split('.')[0];
        }

        return Projects().Concat(Projects().SelectMany(AreasOf))
            .FirstOrDefault(known => $".{name}".EndsWith($".{known}", AnyCase))
            ?? throw new UsageException($"'{argument}' is no test project, and no directory or class of tests in one");
    }
}
