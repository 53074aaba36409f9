using System.Diagnostics;

namespace Kv.Client.Extensions.Tests.LongLived;

/// <summary>How the test shows that a long-lived object works after a fault.</summary>
internal enum Role
{
    /// <summary>It sees the put of <see cref="Subject.Probe"/>.</summary>
    Follower,

    /// <summary>It queues for its key, and acquires it when the test deletes it.</summary>
    Waiter,

    /// <summary>It still has its key, or has it again.</summary>
    Holder,
}

/// <summary>A long-lived object. Run returns when it works again, or throws what its owner is told.</summary>
internal sealed record SubjectKind(string Name, Role Role, Func<Subject, Task> Run)
{
    /// <summary>It has no caller to fail, so it has to resume after every fault that ends.</summary>
    public bool IsBackground { get; init; }
}

internal sealed class Subject(FaultCluster cluster, KvClient client, string key, CancellationToken stop)
{
    /// <summary>Below a follower's key. It is also a setting and an instance of a service.</summary>
    public const string Probe = "cart/probe:1";

    public FaultCluster Cluster => cluster;

    public KvClient Client => client;

    /// <summary>A lock's name, or a prefix.</summary>
    public string Key => key;

    public CancellationToken Stop => stop;

    public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Runs from the end of the fault.</summary>
    public Stopwatch SinceFault { get; } = new();

    public TimeSpan EndedAfter { get; set; }

    /// <summary>That a waiter has got.</summary>
    public ulong FencingToken { get; set; }

    /// <summary>Waits for the end of the fault, and then for the condition or the report of a new cluster.</summary>
    public async Task UntilAsync(Func<bool> works, Func<Exception?>? failure = null)
    {
        Started.TrySetResult();
        while (!SinceFault.IsRunning || !works())
        {
            if (failure?.Invoke() is KvException { IsClusterReplaced: true } replaced)
            {
                throw replaced;
            }

            await Task.Delay(50, stop);
        }
    }

    /// <summary>What the health check would show about it.</summary>
    public Exception? Degraded() => client.Degraded.FirstOrDefault(one => $"{one.Key}".Contains(key)).Value;
}
