using System.Diagnostics;

namespace Kv.Tour;

/// <summary>Deletes a prefix by mistake, and brings it back from a backup with kvctl.</summary>
internal sealed class UndoSteps(string kvctl, IReadOnlyList<string> seeds, DataSteps data, Checks checks)
{
    private const string Prefix = "M:System.String.";

    public async Task RunAsync(string backup, CancellationToken cancellationToken)
    {
        await KvctlAsync(["backup", backup, "--rate", "0"], cancellationToken);
        await KvctlAsync(["delete-range", "--prefix", Prefix, "--yes"], cancellationToken);
        string left = await KvctlAsync(["scan", "--prefix", Prefix, "-o", "plain"], cancellationToken);
        checks.Check(left.Length == 0, $"no key with the prefix {Prefix} is left");
        await KvctlAsync(["restore", backup, "--prefix", Prefix, "--missing"], cancellationToken);
        await data.ScanPrefixAsync(Prefix, cancellationToken);
    }

    /// <summary>Returns the command's output.</summary>
    private async Task<string> KvctlAsync(string[] arguments, CancellationToken cancellationToken)
    {
        checks.Say($"kvctl {string.Join(' ', arguments)}");
        var start = new ProcessStartInfo(kvctl, [.. arguments, "--seeds", string.Join(',', seeds)])
        {
            UseShellExecute = false,
            RedirectStandardOutput = true,
        };
        using Process process = Process.Start(start) ?? throw new TourException($"{kvctl} does not start");
        string output = await process.StandardOutput.ReadToEndAsync(cancellationToken);
        await process.WaitForExitAsync(cancellationToken);
        return process.ExitCode == 0 ? output : throw new TourException($"kvctl exited with {process.ExitCode}");
    }
}
