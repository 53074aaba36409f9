// Runs the built test projects of one tier on any system, for test.sh and test.cmd, from the repository's root.
using System.Collections.Concurrent;
using Kv.Runner;

bool isLong = args is ["--long", ..];
string[] projects = isLong ? args[1..] : args;
if (projects.Length == 0)
{
    // The two longest start first.
    IEnumerable<string> all = Directory.GetDirectories("tests", "*.Tests").Select(folder => Path.GetFileName(folder));
    projects = [.. ((string[])["Kv.Simulation.Tests", "Kv.Cluster.Tests"]).Union(all.Order(StringComparer.Ordinal))];
}

if (projects.FirstOrDefault(project => !File.Exists($"tests/{project}/{project}.csproj")) is { } unknown)
{
    Console.Error.WriteLine($"'{unknown}' is no test project; the arguments are [--long] [PROJECT...]");
    return 1;
}

string results = Path.Combine("artifacts", "test-results");
if (Directory.Exists(results))
{
    Directory.Delete(results, recursive: true);
}

Directory.CreateDirectory(results);
long startMs = Environment.TickCount64;
var counts = new ConcurrentBag<Counts>();
await Parallel.ForEachAsync(
    projects,
    new ParallelOptions { MaxDegreeOfParallelism = isLong ? 1 : 3 },
    async (project, _) => counts.Add(await new ProjectRun(project, isLong, results).RunAsync()));

int failed = counts.Sum(one => one.Failed);
int skipped = counts.Sum(one => one.Skipped);
Console.WriteLine($"the tests took {(Environment.TickCount64 - startMs) / 1000} s");
Console.WriteLine(
    $"{counts.Sum(one => one.Passed)} passed, {failed} failed{(skipped > 0 ? $", {skipped} skipped" : "")}");
return failed == 0 ? 0 : 1;
