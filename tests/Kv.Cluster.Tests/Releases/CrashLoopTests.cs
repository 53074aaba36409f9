using Kv.Client;
using Kv.Cluster.Tests.Files;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Releases;

/// <summary>A log that 0.3.0 cannot apply within its memory is applied today (Memory law).</summary>
[Long]
public sealed class CrashLoopTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The log's last write appends one byte 600 times to a value of a million bytes.</summary>
    [Fact]
    public async Task ClusterThatRunsOutOfMemoryAtEveryStart_StartsWithTheNewBinary_AndHasAllItsData()
    {
        using var folder = new TemporaryFolder();
        await Fixture.ExtractAsync("crash-loop-0.3.0.tar.gz", folder);
        using LocalCluster cluster =
            Fixture.OpenPlayground(folder, Programs.KvServer, "--set", "memory.bytesMax=512MiB");
        await using var client =
            new KvClient(new KvClientOptions { Seeds = cluster.Seeds, OperationTimeout = TimeSpan.FromMinutes(2) });
        try
        {
            cluster.Start();
            await cluster.WaitReadyAsync(Timeout.InfiniteTimeSpan, Token);

            Assert.Equal("kept", await client.GetTextAsync("before", Token));
            Assert.Equal(1_000_600, (await client.GetTextAsync("large", Token))!.Length);
            Assert.Empty(await cluster.StopAsync(Timeout.InfiniteTimeSpan));
        }
        finally
        {
            await cluster.KillAndKeepLogsAsync();
        }
    }
}
