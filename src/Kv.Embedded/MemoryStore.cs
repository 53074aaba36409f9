using System.Reflection;
using Microsoft.Extensions.Logging;

namespace Kv.Embedded;

/// <summary>The in-memory store of KvStore.Testing, which only a developer's build references.</summary>
internal static class MemoryStore
{
    /// <exception cref="InvalidOperationException">The application does not reference that package.</exception>
    public static (string Seeds, IAsyncDisposable Cluster) Start(Platform platform, ILoggerFactory loggers)
    {
        MethodInfo start = Type.GetType("Kv.Client.Testing.DevelopmentCluster, Kv.Client.Testing")
            ?.GetMethod("StartAsync", BindingFlags.Public | BindingFlags.Static)
            ?? throw new InvalidOperationException(
                $"KvStore has no durable store for {platform.Name}. For an in-memory store in Development, reference "
                    + "the package KvStore.Testing; or set the connection string 'Kv' to use a separate cluster");
        loggers.CreateLogger(StoreLog.Category).LogWarning(
            "KvStore has no durable store for {Platform}: all data is in memory, and is lost at the exit",
            platform.Name);
        var run = start.CreateDelegate<Func<ILoggerFactory, Task<(string, IAsyncDisposable)>>>();
#pragma warning disable VSTHRD002 // The client's options need the address, and are read synchronously.
        return Task.Run(() => run(loggers)).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
    }
}
