using System.Diagnostics;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Security;

/// <summary>The commands of docs/operate/security.md, typed in an empty folder. Only the ports differ.</summary>
[Collection(nameof(Alone))]
public sealed class SecurityPageTests
{
    [Fact]
    public async Task FiveCommands_AsTheyStandThere_MakeAStoreThatSpeaksTls()
    {
        string page = await File.ReadAllTextAsync(
            Path.Combine(Programs.RepositoryRoot, "docs/operate/security.md"), TestContext.Current.CancellationToken);
        string commands = page.Split("```bash\n")[1].Split("```")[0];
        Assert.Equal(5, commands.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
        using var folder = new TemporaryFolder();
        LocalStoreAddresses addresses = KvServerRun.FreeAddresses();

        using Process shell = Start(commands, folder.Path, addresses);
        Task<string> output = shell.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        Task<string> error = shell.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await KvctlProcess.WaitAsync(shell);

        Assert.True(shell.ExitCode == 0, $"exit code {shell.ExitCode}:\n{await error}");
        Assert.EndsWith("\nhello\n", await output, StringComparison.Ordinal);
        Assert.Contains("serving", await error, StringComparison.Ordinal);
    }

    private static Process Start(string commands, string folder, LocalStoreAddresses addresses)
    {
        // The put waits for the store's first start, which on a busy machine outlasts kvctl's default timeout.
        const string Patient = """kvctl() { command kvctl "$@" --timeout 10m; }""";
        var start = new ProcessStartInfo(
            "/bin/bash", ["-c", $"set -e\ntrap 'kill $!; wait $!' EXIT\n{Patient}\n{commands}"])
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        string[] programs = [Path.GetDirectoryName(Programs.KvCtl)!, Path.GetDirectoryName(Programs.KvServer)!];
        start.Environment["PATH"] = string.Join(':', [.. programs, Environment.GetEnvironmentVariable("PATH")]);
        start.Environment["KV_LISTEN_CLIENT"] = addresses.Client;
        start.Environment["KV_LISTEN_PEER"] = addresses.Peer;
        start.Environment["KV_LISTEN_HTTP"] = addresses.Http;
        start.Environment["KVCTL_SEEDS"] = addresses.Client;
        return TestScope.Start(start);
    }
}
