using System.Diagnostics;

namespace Kv.Client.Extensions.Tests.LongLived;

/// <summary>
/// The long-lived objects of kvctl and Python. Each program prints a line when it has started, or a waiter its fencing
/// token. A holder holds its lock until a renewal after the end of its input.
/// </summary>
internal static class ProcessSubjects
{
    private static readonly string Root = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../.."));

    private static readonly string KvctlProgram =
        Environment.GetEnvironmentVariable("KV_TEST_KVCTL") ?? $"{Root}/src/Kv.Ctl/bin/Release/net10.0/kvctl";

    public static IEnumerable<SubjectKind> All =>
    [
        Kvctl("watch", Role.Follower, key => ["watch", "--prefix", key]),
        Kvctl("lock-wait", Role.Waiter, key => ["lock", key, "--", "printenv", "KVCTL_LOCK_TOKEN"]),
        Kvctl("lock-renewal", Role.Holder, key => ["lock", key, "--ttl=15s", "--", "sh", "-c", "echo; cat; sleep 6"]),
        .. from client in (string[])["python", "asyncio"]
           from role in Enum.GetValues<Role>()
           select Python(client, role),
    ];

    private static SubjectKind Kvctl(string name, Role role, Func<string, string[]> arguments) =>
        new($"kvctl-{name}", role, subject => RunAsync(subject, KvctlProgram, arguments(subject.Key)));

    private static SubjectKind Python(string client, Role role)
    {
        string name = $"{client}_{role}".ToLowerInvariant();
        string script = $"{Root}/clients/python/tests/long_lived.py";
        return new(name, role, subject => RunAsync(subject, "/usr/bin/python3", ["-Bu", script, name, subject.Key]));
    }

    private static async Task RunAsync(Subject subject, string program, string[] arguments)
    {
        using Process process = TestScope.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["KVCTL_SEEDS"] = string.Join(',', subject.Cluster.Seeds),
                ["KVCTL_TOKEN_FILE"] = subject.Cluster.TokenFile,
                ["PYTHONPATH"] = $"{Root}/clients/python/src",
            },
        });
        Task<string> errors = process.StandardError.ReadToEndAsync();
        _ = CloseAfterFaultAsync(subject, process.StandardInput, isKvctl: program.EndsWith("kvctl"));
        while (await process.StandardOutput.ReadLineAsync(subject.Stop) is { } line && !line.Contains(Subject.Probe))
        {
            subject.Started.TrySetResult();
            subject.FencingToken = ulong.TryParse(line, out ulong token) ? token : 0;
        }

        // This is how "| grep -m1" ends kvctl watch.
        process.StandardOutput.Close();
        await process.WaitForExitAsync(subject.Stop);
        Assert.True(process.ExitCode == 0, LastError(await errors));
    }

    private static string LastError(string errors) =>
        errors.IndexOf("Timeout (") is >= 0 and var stacks ? errors[stacks..] : errors.Trim().Split('\n')[^1];

    private static async Task CloseAfterFaultAsync(Subject subject, StreamWriter input, bool isKvctl)
    {
        // A command that ended within the TTL would hide that kvctl can no longer renew its lock.
        while (!subject.SinceFault.IsRunning || (isKvctl && subject.Cluster.WasReplaced))
        {
            await Task.Delay(50, subject.Stop);
        }

        input.Close();
    }
}
