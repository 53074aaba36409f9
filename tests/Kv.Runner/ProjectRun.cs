using System.Collections.Concurrent;
using System.Diagnostics;

namespace Kv.Runner;

/// <summary>Runs the selected tests of one project, and notices when its program crashes or hangs.</summary>
internal sealed class ProjectRun(
    string project, Selection selection, TestProgram program, Journal journal, ProjectReport report)
{
    /// <summary>Every test has its own watchdog. This one stops a program that hangs outside its tests.</summary>
    private const int SilentMinutesMax = 60;

    private const int ErrorLinesMax = 40;

    private int _silentMinutes;

    public async Task<Counts> RunAsync()
    {
        long startMs = Environment.TickCount64;
        string[] filters = selection.Mode == RunMode.New ? [.. selection.FiltersOf(project)] : await SelectRestAsync();
        if (filters.Length > 0)
        {
            await RunProgramAsync(filters);
        }

        bool expectsTests = selection.Mode == RunMode.New && selection.Tier == Tier.Quick && selection.IsWhole(project);
        if (expectsTests && report.Counts.Total == 0)
        {
            report.Abort($"{project} has run no test", errors: "");
        }

        if (report.Counts.Total > 0)
        {
            Console.WriteLine($"{project} ({(Environment.TickCount64 - startMs) / 1000} s): {report.Counts}");
        }

        return report.Counts;
    }

    /// <summary>xUnit's filters for the test cases that the last run has left.</summary>
    private async Task<string[]> SelectRestAsync()
    {
        string[] all;
        try
        {
            all = await program.ListAsync();
        }
        catch (InvalidOperationException error)
        {
            report.Abort(error.Message, errors: "");
            return [];
        }

        string[] notRun = [.. all.Where(id => !journal.HasResult(id))];
        List<string> rest = [.. all.Where(journal.HasFailed)];
        if (selection.Mode == RunMode.Resume)
        {
            rest.AddRange(notRun);
        }
        else if (notRun.Length > 0)
        {
            report.Abort($"{project} has {notRun.Length} tests that have not run yet", errors: "");
        }

        return [.. rest.SelectMany(id => new[] { "-id", id })];
    }

    private async Task RunProgramAsync(string[] filters)
    {
        // A command line of Windows is too short for hundreds of ids.
        string arguments = Path.GetFullPath(Path.Combine(selection.Tier.Results, project + ".arguments"));
        await File.WriteAllLinesAsync(arguments, ["-noColor", "-automated", .. filters]);
        using Process process = program.Start(["@@", arguments]);
        var errors = new ConcurrentQueue<string>();
        Task reading = Task.WhenAll(
            ReadLinesAsync(process.StandardOutput, OnOutput), ReadLinesAsync(process.StandardError, errors.Enqueue));
        bool hasExited = await WaitWhileItReportsAsync(process);
        process.Kill(entireProcessTree: true);
        await process.WaitForExitAsync();

        // A process that the tests have left behind may still hold the pipes.
        await await Task.WhenAny(reading, Task.Delay(TimeSpan.FromSeconds(20)));
        await File.AppendAllLinesAsync(Path.ChangeExtension(arguments, ".err"), errors);
        if (!report.IsComplete || (process.ExitCode != 0 && report.Counts.Failed == 0))
        {
            string how = hasExited
                ? $"exited with code {process.ExitCode}"
                : $"reported nothing for {SilentMinutesMax} minutes, and was killed";
            report.Abort($"{project} {how}", string.Join('\n', errors.TakeLast(ErrorLinesMax)));
        }
    }

    private static async Task ReadLinesAsync(StreamReader stream, Action<string> onLine)
    {
        while (await stream.ReadLineAsync() is { } line)
        {
            onLine(line);
        }
    }

    private void OnOutput(string line)
    {
        Volatile.Write(ref _silentMinutes, 0);
        report.Read(line);
    }

    private async Task<bool> WaitWhileItReportsAsync(Process process)
    {
        Task exit = process.WaitForExitAsync();
        while (!exit.IsCompleted && Interlocked.Increment(ref _silentMinutes) <= SilentMinutesMax)
        {
            await Task.WhenAny(exit, Task.Delay(TimeSpan.FromMinutes(1)));
        }

        return exit.IsCompleted;
    }
}
