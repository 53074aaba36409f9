using System.Diagnostics;
using Kv.Embedded;
using Kv.Os;

namespace Kv.Cluster.Tests.Clicker;

/// <summary>One process of the sample Kv.Clicker or another web sample, with its store.</summary>
internal sealed class ClickerInstance(string folder, string project = "samples/Kv.Clicker") : IDisposable
{
    private const int KillSignal = 9;
    private const int TerminateSignal = 15;

    private readonly PortClaim _store = PortClaim.Take();
    private readonly PortClaim _application = PortClaim.Take();
    private Process? _process;

    public string Address => _store.Address.Client;

    public string Url => $"http://{_application.Address.Client}";

    public bool HasExited => _process!.HasExited;

    public void Start(string addresses, params string[] settings)
    {
        Directory.CreateDirectory(folder);
        string sample = $"{Programs.RepositoryRoot}/{project}";
        var start = new ProcessStartInfo(
            "sh",
            [
                "-c", "exec \"$@\" >>log 2>&1", "sh", $"{sample}/bin/Release/net10.0/{Path.GetFileName(sample)}",
                $"--contentRoot={sample}",
                $"--urls={Url}", $"--Orleans:Endpoints:SiloPort={_application.Address.Port + 1}",
                $"--KvStore:Data={folder}/data", $"--KvStore:Self={Address}", $"--KvStore:Members={addresses}",
                "--Reminders:MinimumReminderPeriod=00:00:01", .. settings,
            ])
        {
            WorkingDirectory = folder,
            Environment = { ["KVSERVER_PATH"] = Programs.KvServer },
        };
        _process?.Dispose();
        _process = TestScope.Start(start);
        TestScope.Current.OnFailure($"log of {Url}", () => TestScope.Tail($"{folder}/log"));
    }

    public async Task KillSiloAsync()
    {
        _process!.Kill();
        await _process.WaitForExitAsync();
    }

    /// <summary>Returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        Assert.True(UnixSignal.Send(_process!.Id, TerminateSignal));
        await _process.WaitForExitAsync(TestContext.Current.CancellationToken);
        return _process.ExitCode;
    }

    public void KillStore()
    {
        string children = string.Concat(
            Directory.GetDirectories($"/proc/{_process!.Id}/task").Select(ChildrenOf));
        Assert.True(UnixSignal.Send(int.Parse(children.Trim()), KillSignal));
    }

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.WaitForExit();
        _process?.Dispose();
        _store.Dispose();
        _application.Dispose();
    }

    private static string ChildrenOf(string thread)
    {
        try
        {
            return File.ReadAllText($"{thread}/children");
        }
        catch (IOException)
        {
            // The thread has ended.
            return "";
        }
    }
}
