using System.Runtime.InteropServices;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>
/// KvTestCluster as on a system without a durable store: no code of KvStore may call a native library.
/// </summary>
public sealed class PortableClusterTests
{
    [Fact]
    public async Task Cluster_WithoutNativeCalls_ServesAndFailsOver()
    {
        (int exitCode, string output) = await OwnProcess.RunExplicitAsync("*.InAProcessOfItsOwn_Portable");

        Assert.True(exitCode == 0 && output.Contains("Total: 1,", StringComparison.Ordinal), output);
    }

    [Fact(Explicit = true)]
    public async Task InAProcessOfItsOwn_Portable()
    {
        CancellationToken ct = TestContext.Current.CancellationToken;
        AppContext.SetSwitch("KvStore.UsePortableApis", true);
        var called = new System.Collections.Concurrent.ConcurrentBag<string>();
        foreach (string name in (string[])["kvserver", "Kv.Engine", "Kv.Store", "Kv.Os", "Kv.Rpc", "Kv.Client"])
        {
            NativeLibrary.SetDllImportResolver(System.Reflection.Assembly.Load(name), (library, _, _) =>
            {
                called.Add($"{library}: {Environment.StackTrace}");
                return 0;
            });
        }

        await using KvTestCluster cluster = await KvTestCluster.StartAsync(cancellationToken: ct);
        await cluster.Client.PutAsync("k", "v", ct);
        await cluster.StopAsync(0);

        Assert.Equal("v", await cluster.Client.GetTextAsync("k", ct));
        Assert.True(called.IsEmpty, called.FirstOrDefault());
    }
}
