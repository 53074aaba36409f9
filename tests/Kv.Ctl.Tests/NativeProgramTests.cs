using System.Diagnostics;
using System.Globalization;
using Kv.Ctl.Playground;
using Kv.Os;

namespace Kv.Ctl.Tests;

/// <summary>
/// The program that eng/publish.sh makes, against a real store: what compiles ahead of time may still miss something
/// when it runs. Only that script runs it, since publishing takes minutes.
/// </summary>
[Soak]
public sealed class NativeProgramTests : IAsyncLifetime
{
    /// <summary>From start to end, on two cores; with the .NET runtime it takes some ten times as long.</summary>
    private const double GetMsMax = 40;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-native-").FullName;
    private Process? _playground;
    private string _seed = "";

    private static string Program => Environment.GetEnvironmentVariable("KV_TEST_KVCTL")
        ?? throw new InvalidOperationException("KV_TEST_KVCTL is not set: run eng/publish.sh test");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Data => Path.Combine(_folder, "pg");

    public async ValueTask InitializeAsync()
    {
        _playground = Start("playground", "--stores", "1", "--data", Data);
        long start = Stopwatch.GetTimestamp();
        while (_seed.Length == 0 || (await RunAsync("get", "k")).ExitCode == 1)
        {
            if (_playground.HasExited || Stopwatch.GetElapsedTime(start) > Patience)
            {
                _playground.Kill();
                Assert.Fail("no playground came up: " + await _playground.StandardError.ReadToEndAsync(Token));
            }

            await Task.Delay(100, Token);
            _seed = LocalClusterFile.Load(Path.Combine(Data, "cluster.json"))?.Stores[0].Client ?? "";
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_playground is { HasExited: false })
        {
            await StopAsync();
        }

        _playground?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Program_DoesWhatKvctlDoes()
    {
        await AssertPrintsAsync("key\tk\n", "put", "k", "text:0x7aé");
        await AssertPrintsAsync(
            """{"key":"k","value":"0x7aé","value_encoding":"text"}""" + "\n", "get", "k", "-o", "json");
        string rows = Path.Combine(_folder, "rows.csv");
        await File.WriteAllTextAsync(rows, "key;value\r\na;1\r\nb;2\r\n", Token);
        await AssertHasAsync("imported\t2\n", "import", rows);
        await AssertPrintsAsync("a\t1\nb\t2\nk\ttext:0x7aé\n", "scan");
        await AssertHasAsync("│ up", "cluster", "status", "-o", "table");
        await AssertHasAsync("\"state\": \"up\"", "store", "list", "-o", "json");
        await AssertHasAsync("Usage:", "region", "split", "--help");
        await AssertHasAsync("complete -F", "completion", "bash");
        await AssertPrintsAsync("1\t" + _seed + "\n", "complete", "--", "store", "show", "--store", "");
        (await RunAsync("get", "none")).FailedWith(3, "no key none");

        // What else the machine does is no fault of the program: one quick run shows what it can do.
        var times = new List<double>();
        long begin = Stopwatch.GetTimestamp();
        while (times.Count < 20 || (times.Min() > GetMsMax && Stopwatch.GetElapsedTime(begin) < Patience))
        {
            long start = Stopwatch.GetTimestamp();
            Assert.Equal(0, (await RunAsync("get", "a")).ExitCode);
            times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }

        times.Sort();
        TestContext.Current.TestOutputHelper?.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"get: {times[0]:f1} ms at best, median {times[times.Count / 2]:f1} ms"));
        Assert.InRange(times[0], 0, GetMsMax);

        await StopAsync();
        await AssertHasAsync("whole\ttrue", "debug", "verify", Path.Combine(Data, "store1"));
    }

    private async Task StopAsync()
    {
        UnixSignal.Send(_playground!.Id, UnixSignal.Terminate);
        await _playground.WaitForExitAsync(Token).WaitAsync(Patience, Token);
    }

    private async Task AssertPrintsAsync(string expected, params string[] args)
    {
        CtlOutput result = await RunAsync(args);
        Assert.Equal((expected, "", 0), (result.Output, result.Error, result.ExitCode));
    }

    private async Task AssertHasAsync(string part, params string[] args)
    {
        CtlOutput result = await RunAsync(args);
        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.Contains(part, result.Output, StringComparison.Ordinal);
    }

    private async Task<CtlOutput> RunAsync(params string[] args)
    {
        using Process process = Start(args);
        Task<string> error = process.StandardError.ReadToEndAsync(Token);
        string output = await process.StandardOutput.ReadToEndAsync(Token);
        await process.WaitForExitAsync(Token).WaitAsync(Patience, Token);
        return new CtlOutput(process.ExitCode, output, await error);
    }

    private Process Start(params string[] args)
    {
        var start = new ProcessStartInfo(Program, args)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["KVCTL_SEEDS"] = _seed;
        return TestScope.Start(start);
    }

    private sealed record CtlOutput(int ExitCode, string Output, string Error)
    {
        public void FailedWith(int exitCode, string part)
        {
            Assert.Equal(exitCode, ExitCode);
            Assert.Contains(part, Error, StringComparison.Ordinal);
        }
    }
}
