using System.Diagnostics;
using System.Text.Json;

namespace Kv.Runner;

/// <summary>Starts the program of a test project, with runtime settings that save CPU time.</summary>
internal sealed class TestProgram(string project, Selection selection)
{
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

    // Tests that mostly compute optimize their hot code without a delay, and collect garbage less often.
    private static readonly Dictionary<string, string> Computing = new(ShortProcesses)
    {
        ["DOTNET_TC_CallCountingDelayMs"] = "0",
        ["DOTNET_TC_CallCountThreshold"] = "2000",
        ["DOTNET_GCgen0size"] = "4000000",
        ["DOTNET_GCLOHThreshold"] = "200000",
        ["DOTNET_gcConcurrent"] = "0",
    };

    // Many seeds compute for minutes in one process: profiles pay there, and so do 64 MiB between collections.
    // Without a delay they leave unoptimized code sooner. Buffers below 2 MiB are short-lived, and need no full
    // collection.
    private static readonly Dictionary<string, string> Simulator = new()
    {
        ["DOTNET_GCgen0size"] = "4000000",
        ["DOTNET_TC_CallCountingDelayMs"] = "0",
        ["DOTNET_GCLOHThreshold"] = "200000",
        ["DOTNET_gcConcurrent"] = "0",
        ["DOTNET_EnableWriteXorExecute"] = "0",
    };

    private Dictionary<string, string> Settings => project switch
    {
        "Kv.Simulation.Tests" => selection.Tier == Tier.Quick ? Computing : Simulator,
        "Kv.Ctl.Tests" or "Kv.Placement.Tests" or "Kv.Raft.Tests" or "Kv.Store.Tests" or "Kv.Tidy.Tests" => Computing,
        _ => ShortProcesses,
    };

    /// <summary>Returns xUnit's ids of the selected test cases.</summary>
    public async Task<string[]> ListAsync()
    {
        using Process process = Start(["-noColor", "-list", "full/json", .. selection.FiltersOf(project)]);
        string[] printed =
            await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException($"{project} cannot list its tests: {string.Concat(printed)}");
        }

        return [.. JsonElement.Parse(printed[0]).EnumerateArray().Select(test => $"{test.GetProperty("ID")}")];
    }

    public Process Start(IEnumerable<string> arguments)
    {
        string program = OperatingSystem.IsWindows() ? project + ".exe" : project;
        var start = new ProcessStartInfo(Path.GetFullPath($"tests/{project}/bin/Release/net10.0/{program}"), arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["KV_TEST_SEED"] = selection.Seed },
        };
        foreach ((string name, string value) in Settings)
        {
            start.Environment[name] = value;
        }

        Process process = Process.Start(start)!;
        process.StandardInput.Close();
        return process;
    }
}
