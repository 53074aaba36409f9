using Kv.Client;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class EmbeddedStoreTests
{
    /// <summary>In a process of its own, since the fault and the count of threads are the process's.</summary>
    [Fact]
    [NeedsLinux("/proc")]
    public async Task FailedSync_IsReported_AndThreadsPortsAndDirectoryAreReleased()
    {
        (int exitCode, string output) = await OwnProcess.RunExplicitAsync(
            $"{typeof(EmbeddedStoreTests).FullName}.{nameof(WithAFailingSync)}",
            ("KV_FAULTS", "site=log.segment.sync,error=EIO,after=20"));

        Assert.True(exitCode == 0 && output.Contains("Total: 1,", StringComparison.Ordinal), output);
    }

    [Fact(Explicit = true)]
    public async Task WithAFailingSync()
    {
        using var folder = new TestFolder();
        ServerOptions options =
            RunningServer.ReadOptions(folder.Path, TestPorts.Addresses(3)) with { ListenFirstMs = 0 };
        await using var client = new KvClient(new KvClientOptions { Seeds = [options.ClientAddress] });
        await using var store = EmbeddedStore.Start(options, NullLoggerFactory.Instance);
        await await Task.WhenAny(store.Serving, store.Ended);
        Assert.NotEmpty(StoreThreads());
        while (!store.Ended.IsCompleted)
        {
            await Task.WhenAny(client.PutAsync("a", "1").AsTask(), store.Ended);
        }

        StartException failure = await Assert.ThrowsAsync<StartException>(() => store.Ended);

        Assert.Equal(ExitCode.DiskFailed, failure.ExitCode);
        await client.DisposeAsync();
        await Wait.UntilAsync(() => Task.FromResult(StoreThreads().FirstOrDefault()));
        Environment.SetEnvironmentVariable("KV_FAULTS", null);
        await using var again = EmbeddedStore.Start(options, NullLoggerFactory.Instance);
        await await Task.WhenAny(again.Serving, again.Ended);
        Assert.False(again.Ended.IsCompleted);
    }

    private static string[] StoreThreads() =>
    [
        .. Directory.GetDirectories("/proc/self/task").Select(static task => File.ReadAllText($"{task}/comm"))
            .Where(static name => name.StartsWith("kv-", StringComparison.Ordinal)),
    ];
}
