using Microsoft.AspNetCore.Connections;

namespace Kv.Server.Hosting;

/// <summary>
/// What a test does to a store inside its process: stops its loops, as SIGSTOP does with a process, or takes its
/// network away. Safe for use by several threads.
/// </summary>
internal sealed class HostSwitch : IDisposable
{
    private readonly ManualResetEventSlim _running = new(initialState: true);
    private volatile CancellationTokenSource _network = new();

    private readonly TaskCompletionSource _listening = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly TaskCompletionSource _serving = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when all ports of the store listen.</summary>
    public Task Listening => _listening.Task;

    /// <summary>Completes when the store belongs to a cluster and serves.</summary>
    public Task Serving => _serving.Task;

    public bool IsCutOff => _network.IsCancellationRequested;

    /// <summary>Whether the store finds no free space on its volume.</summary>
    public bool IsDiskFull { get; set; }

    public void OnListening() => _listening.TrySetResult();

    public void OnServing() => _serving.TrySetResult();

    public void Pause() => _running.Reset();

    public void Resume() => _running.Set();

    /// <summary>Ends all connections, and lets none come about until <see cref="Reconnect"/>.</summary>
    public void CutOff() => _network.Cancel();

    public void Reconnect()
    {
        if (IsCutOff)
        {
            _network = new CancellationTokenSource();
        }
    }

    /// <summary>Called by every loop between two turns.</summary>
    public void WaitWhilePaused() => _running.Wait();

    /// <summary>Stands before everything else on a port.</summary>
    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        CancellationToken cut = _network.Token;
        if (cut.IsCancellationRequested)
        {
            connection.Abort();
            return;
        }

        await using CancellationTokenRegistration registration = cut.Register(connection.Abort);
        await next(connection);
    }

    /// <summary>Lets go of loops that wait.</summary>
    public void Dispose() => _running.Set();
}
