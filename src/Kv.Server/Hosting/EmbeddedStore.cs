using Kv.Server.Options;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Hosting;

/// <summary>
/// A store inside another program's process: the whole of kvserver but its command line, signals and exit. For tests,
/// which start several side by side.
/// </summary>
public sealed class EmbeddedStore : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly HostSwitch _switch = new();
    private readonly Task<int> _running;
    private int _isDisposed;

    private EmbeddedStore(ServerOptions options, ILoggerFactory loggers) =>
        _running = Task.Run(
            () => ServerProcess.RunAsync(options with { Switch = _switch }, loggers, _stop.Token));

    /// <summary>
    /// Completes when the store has ended and has released its threads, ports and directory. Throws what ended it,
    /// unless it was asked to stop.
    /// </summary>
    public Task Ended => _running;

    /// <summary>Completes when its ports listen; never when it ends before.</summary>
    public Task Listening => _switch.Listening;

    /// <summary>Completes when it belongs to a cluster and serves; never when it ends before.</summary>
    public Task Serving => _switch.Serving;

    /// <summary>Begins to start a store; its ports listen soon after.</summary>
    public static EmbeddedStore Start(ServerOptions options, ILoggerFactory loggers) => new(options, loggers);

    /// <summary>Stops its loops where they are: it answers nobody, as a process that was stopped by SIGSTOP.</summary>
    public void Pause() => _switch.Pause();

    /// <summary>Ends a pause.</summary>
    public void Resume() => _switch.Resume();

    /// <summary>Takes its network away: it runs, and neither clients nor other stores reach it.</summary>
    public void CutOff() => _switch.CutOff();

    /// <summary>Gives the network back.</summary>
    public void Reconnect() => _switch.Reconnect();

    /// <summary>Makes a store on disk find its volume full, or as it is.</summary>
    public void SetDiskFull(bool isFull) => _switch.IsDiskFull = isFull;

    /// <summary>Stops the store and waits until it has.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _switch.Dispose();
            await _stop.CancelAsync();
        }

        await ((Task)_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
