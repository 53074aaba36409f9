using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Runner;

internal readonly record struct Counts(int Passed, int Failed, int Skipped);

/// <summary>Runs one test project, prints its failures and skips, and keeps its output in the results.</summary>
internal sealed partial class ProjectRun(string project, bool isLong, string results)
{
    /// <summary>Every test has a limit of its own. This one stops a project that hangs outside its tests.</summary>
    private readonly TimeSpan _limit = TimeSpan.FromHours(isLong ? 3 : 1);

    private static readonly Dictionary<string, string> ShortProcesses = new()
    {
        // Most processes of the tests live for seconds, and would spend half of that on profiles of their own code, and
        // on compiling again what has run 30 times: only what runs 2,048 times (0x800) is worth it.
        ["DOTNET_TieredPGO"] = "0",
        ["DOTNET_TC_CallCountThreshold"] = "800",

        // Mapping compiled code twice costs them another twentieth.
        ["DOTNET_EnableWriteXorExecute"] = "0",

        // The tests mostly wait, and idle pool threads would spin.
        ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",

        // A killed one would leave the sockets for debuggers in the temporary directory.
        ["DOTNET_EnableDiagnostics"] = "0",

        // 16 MiB between collections, as the native kvserver has.
        ["DOTNET_GCgen0size"] = "1000000",
    };

    // The simulator computes for minutes in one process: profiles pay there, and so do 64 MiB between collections.
    // Without a delay it leaves unoptimized code sooner. Its buffers below 2 MiB are short-lived, and need no full
    // collection.
    private static readonly Dictionary<string, string> Simulator = new()
    {
        ["DOTNET_GCgen0size"] = "4000000",
        ["DOTNET_TC_CallCountingDelayMs"] = "0",
        ["DOTNET_GCLOHThreshold"] = "200000",
        ["DOTNET_gcConcurrent"] = "0",
        ["DOTNET_EnableWriteXorExecute"] = "0",
    };

    private string LogPath => Path.Combine(results, project + ".log");

    private string ErrorPath => Path.Combine(results, project + ".err");

    public async Task<Counts> RunAsync()
    {
        int exitCode = await RunProcessAsync();
        string[] log = await File.ReadAllLinesAsync(LogPath);
        Console.Write(string.Concat(log.Where(line => !Progress().IsMatch(line)).Select(line => line + "\n")));

        Match summary = log.Select(line => Summary().Match(line))
            .LastOrDefault(match => match.Groups["project"].Value == project, Match.Empty);
        int Number(string name) =>
            summary.Groups[name].Success ? int.Parse(summary.Groups[name].Value, CultureInfo.InvariantCulture) : 0;
        int total = Number("total") - Number("notRun");
        int failures = Number("errors") + Number("failed");

        // A project that has crashed, or has run no test of the default tier, has failed.
        if (failures == 0 && (exitCode != 0 || (total == 0 && !isLong)))
        {
            Console.WriteLine($"{project} failed: it reported {total} tests and exited with code {exitCode}");
            Console.WriteLine(string.Join('\n', File.ReadLines(ErrorPath).TakeLast(20)));
            failures = 1;
        }

        return new Counts(total - Number("failed") - Number("skipped"), failures, Number("skipped"));
    }

    private async Task<int> RunProcessAsync()
    {
        string[] tier = isLong ? ["-trait", "Tier=Long", "-trait", "Tier=Seeded"] : ["-trait-", "Tier=Long"];
        string program = OperatingSystem.IsWindows() ? project + ".exe" : project;
        var start = new ProcessStartInfo(
            Path.GetFullPath($"tests/{project}/bin/Release/net10.0/{program}"),
            ["-noColor", "-noLogo", .. tier, "-trait-", "Tier=Soak", "-xml", Path.Combine(results, project + ".xml")])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach ((string name, string value) in project == "Kv.Simulation.Tests" ? Simulator : ShortProcesses)
        {
            start.Environment[name] = value;
        }

        using Process process = Process.Start(start)!;
        process.StandardInput.Close();
        await using var log = new FileStream(LogPath, FileMode.Create, FileAccess.Write, FileShare.Read, bufferSize: 0);
        await using var errors = new FileStream(ErrorPath, FileMode.Create, FileAccess.Write, FileShare.Read, 0);
        Task copies = Task.WhenAll(
            process.StandardOutput.BaseStream.CopyToAsync(log), process.StandardError.BaseStream.CopyToAsync(errors));
        await process.WaitForExitAsync().WaitAsync(_limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!process.HasExited)
        {
            Console.WriteLine($"{project} has not finished within {_limit.TotalMinutes} minutes, and is killed");
        }

        process.Kill(entireProcessTree: true);
        await process.WaitForExitAsync();

        // A process that the tests have left behind may still hold the pipes.
        await copies.WaitAsync(TimeSpan.FromSeconds(20)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return process.ExitCode;
    }

    [GeneratedRegex("^ +(Discovering|Discovered|Starting|Finished): |^=== TEST EXECUTION SUMMARY| Total: 0$")]
    private static partial Regex Progress();

    [GeneratedRegex(@"^ +(?<project>\S+) +Total: (?<total>\d+)(, Errors: (?<errors>\d+), Failed: (?<failed>\d+), "
        + @"Skipped: (?<skipped>\d+), Not Run: (?<notRun>\d+))?")]
    private static partial Regex Summary();
}
