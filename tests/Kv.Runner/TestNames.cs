using System.Text.RegularExpressions;

namespace Kv.Runner;

/// <summary>The test projects and their areas. It reads the sources, since the projects may not be built yet.</summary>
internal static partial class TestNames
{
    private const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;

    public static IEnumerable<string> Projects() =>
        Directory.GetDirectories("tests", "*.Tests").Select(folder => Path.GetFileName(folder))
            .Order(StringComparer.Ordinal);

    /// <summary>Finds what a name selects. It may be in any case, have its namespace, or be a path.</summary>
    public static TestPart[] Resolve(string name)
    {
        TestPart[] parts = [.. Projects().SelectMany(project => Find(project, name)).Distinct()];
        return parts.Length > 0
            ? parts
            : throw new UsageException($"'{name}' is no test project, and no directory or class of tests in one");
    }

    private static IEnumerable<TestPart> Find(string project, string name)
    {
        string dotted = ToDotted(name);
        if (dotted.Equals(project, AnyCase))
        {
            return [new TestPart(project, Area: null)];
        }

        bool isInProject = dotted.StartsWith($"{project}.", AnyCase);
        if (isInProject && File.Exists(name))
        {
            return Declared(TestClass(), name).Select(area => new TestPart(project, area));
        }

        return AreasOf(project)
            .Where(area => dotted.Equals(area, AnyCase) || (isInProject && dotted.EndsWith($".{area}", AnyCase)))
            .Select(area => new TestPart(project, area));
    }

    /// <summary>Writes a path as a namespace: tests/Kv.Engine.Tests/Log/ is Kv.Engine.Tests.Log.</summary>
    private static string ToDotted(string name)
    {
        bool isBelowTests = Path.Exists(name) && Path.GetFullPath(name).StartsWith(Path.GetFullPath("tests"), AnyCase);
        string path = isBelowTests ? Path.GetRelativePath("tests", name) : name;
        return path.Replace(Path.DirectorySeparatorChar, '.').TrimEnd('.');
    }

    private static IEnumerable<string> AreasOf(string project) =>
        Directory.EnumerateFiles(Path.Combine("tests", project), "*Tests.cs", SearchOption.AllDirectories)
            .SelectMany(path => Declared(InnerNamespace(), path).Concat(Declared(TestClass(), path)));

    private static IEnumerable<string> Declared(Regex declaration, string path) =>
        declaration.Matches(File.ReadAllText(path)).Select(match => match.Groups[1].Value);

    [GeneratedRegex(@"(?m)^namespace [\w.]+\.Tests\.(.+);")]
    private static partial Regex InnerNamespace();

    [GeneratedRegex(@"(?m)^public [a-z ]*class (\w+Tests)\b")]
    private static partial Regex TestClass();
}
