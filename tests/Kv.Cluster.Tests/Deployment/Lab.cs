using Kv.Cluster.Tests.Faults;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Deployment;

/// <summary>A shell with the functions of lab.sh, in namespaces that end with it.</summary>
internal sealed class Lab : IAsyncDisposable
{
    private const string Unshare = "unshare --net --mount --pid --fork --mount-proc --kill-child";

    private readonly TemporaryFolder _folder = new();
    private readonly TypedShell _shell;

    private Lab() => _shell = new TypedShell(_folder.Path, new Dictionary<string, string>());

    public static async Task<Lab> StartAsync()
    {
        (int exitCode, string errors) = await ShortProgram.RunAsync("sh", "-c", $"{Unshare} ip link set lo up");
        OptionalTool.Require(exitCode == 0, $"namespaces need root and iproute2: {errors}");
        var lab = new Lab();
        string root = Programs.RepositoryRoot;
        await lab._shell.TypeAsync($"exec {Unshare} bash --norc");

        // A failed command ends the shell, which must still end the wait for it.
        await lab._shell.TypeAsync("trap 'for i in {1..9999}; do echo \"exit code 1 -- $i --\"; done' EXIT");
        await lab.RunAsync($"""
            source '{root}/tests/Kv.Cluster.Tests/Deployment/lab.sh'
            mkdir artifacts; ln -s '{root}/artifacts/native' artifacts/; ln -s '{root}/config' .
            """);
        return lab;
    }

    /// <summary>Runs commands, each of which must succeed, and returns their output.</summary>
    public async Task<string> RunAsync(string commands)
    {
        Watchdog.Current.ReachText(commands);
        await File.WriteAllTextAsync(_folder["commands"], commands + "\n");
        await _shell.TypeAsync("source ./commands </dev/null");
        return await _shell.RunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _shell.DisposeAsync();
        _folder.Dispose();
    }
}
