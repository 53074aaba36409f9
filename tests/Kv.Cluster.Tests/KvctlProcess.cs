using System.Diagnostics;
using System.Text;

namespace Kv.Cluster.Tests;

/// <summary>Runs the kvctl program and collects what it says.</summary>
internal static class KvctlProcess
{
    public static Task<KvctlResult> RunAsync(IReadOnlyList<string> seeds, params string[] args) =>
        RunAsync(seeds, input: [], args);

    public static Task<KvctlResult> RunAsync(IReadOnlyList<string> seeds, byte[] input, params string[] args) =>
        RunAsync(Programs.KvCtl, seeds, input, args);

    /// <summary>The same with a kvctl of another release.</summary>
    public static async Task<KvctlResult> RunAsync(
        string program, IReadOnlyList<string> seeds, byte[] input, string[] args)
    {
        using Process process = Start(program, seeds, args);
        Task<byte[]> output = ReadAllAsync(process.StandardOutput.BaseStream);
        Task<byte[]> error = ReadAllAsync(process.StandardError.BaseStream);
        try
        {
            await process.StandardInput.BaseStream.WriteAsync(input);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // It ended without reading its input.
        }

        await WaitAsync(process);
        return new KvctlResult(process.ExitCode, await output, Encoding.UTF8.GetString(await error));
    }

    /// <summary>Starts kvctl with its three streams redirected; the caller ends it.</summary>
    public static Process Start(IReadOnlyList<string> seeds, params string[] args) =>
        Start(Programs.KvCtl, seeds, args);

    public static Process Start(string program, IReadOnlyList<string> seeds, string[] args)
    {
        ProcessStartInfo start = OwnSession.Of(program, args);
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        start.Environment["KVCTL_SEEDS"] = string.Join(',', seeds);
        start.Environment["KVSERVER_PATH"] = Programs.KvServer;
        return TestScope.Start(start);
    }

    public static Task WaitAsync(Process process) => process.WaitForExitAsync(TestContext.Current.CancellationToken);

    private static async Task<byte[]> ReadAllAsync(Stream stream)
    {
        using var bytes = new MemoryStream();
        await stream.CopyToAsync(bytes);
        return bytes.ToArray();
    }
}

internal sealed record KvctlResult(int ExitCode, byte[] OutputBytes, string Error)
{
    public string Output => Encoding.UTF8.GetString(OutputBytes);

    public KvctlResult Succeeded()
    {
        Assert.True(ExitCode == 0, $"exit code {ExitCode}: {Error}");
        return this;
    }

    /// <summary>Asserts the exit code, and one line on stderr that holds all <paramref name="parts"/>.</summary>
    public void FailedWith(int exitCode, params string[] parts)
    {
        Assert.True(ExitCode == exitCode, $"exit code {ExitCode}, expected {exitCode}: {Error}");
        string line = Assert.Single(Error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.StartsWith("kvctl: ", line, StringComparison.Ordinal);
        Assert.All(parts, part => Assert.Contains(part, line, StringComparison.OrdinalIgnoreCase));
    }
}
