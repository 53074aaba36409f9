using Kv.Os;
using Microsoft.Extensions.Logging;

namespace Kv.Embedded;

/// <summary>Keeps the store of one instance running, from its construction until it is disposed.</summary>
internal sealed class StoreSupervisor : IAsyncDisposable
{
    private static readonly TimeSpan BackOffMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BackOffMax = TimeSpan.FromSeconds(30);

    /// <summary>A store that has run this long is restarted quickly again.</summary>
    private static readonly TimeSpan StableAfter = TimeSpan.FromMinutes(1);

    /// <summary>A store whose leaderships nobody takes needs 5 s to stop, and one that hangs is killed.</summary>
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(30);

    private readonly Func<StoreProcess> _start;
    private readonly bool _isOnlyStore;
    private readonly StoreSettings _settings;
    private readonly PortClaim? _ports;

    // Null = the store is in memory.
    private readonly string? _data;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _running;
    private volatile StoreProcess? _process;
    private volatile string _whyDown = "the store is starting";

    /// <exception cref="InvalidOperationException">The store cannot run on this machine.</exception>
    public StoreSupervisor(InstancePlan plan, Platform platform, ILoggerFactory loggers, TimeProvider clock)
    {
        platform.RequireProgram();
        _start = () => StoreProcess.Start(platform.Program, plan.BaseFolder, plan.Store!, loggers);
        _isOnlyStore = plan.Seeds.Count == 1;
        _settings = plan.Store!;
        _ports = plan.Ports;
        _data = _settings.Find("data") is { } data ? Path.GetFullPath(data, plan.BaseFolder) : null;
        _clock = clock;
        _log = loggers.CreateLogger(StoreLog.Category);
        _running = RunAsync();
    }

    /// <summary>
    /// Completes when the store's ports listen. It never waits for a quorum: the platform may start the next instance
    /// only after this one. Throws <see cref="InvalidOperationException"/> with the cause if the store cannot start.
    /// </summary>
    public Task Started => _started.Task;

    /// <summary>Null = no store process runs.</summary>
    public int? ProcessId => _process?.Id;

    /// <summary>Null = the store serves, is in contact with its cluster, and has caught up.</summary>
    public async Task<string?> WhyNotReadyAsync(CancellationToken cancellationToken)
    {
        if (_process is not { } process)
        {
            return _whyDown;
        }

        string state = await process.AskAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        return state == "ready" ? null : $"the store is {_settings.Translate(state)}";
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        _ports?.Dispose();
    }

    private async Task RunAsync()
    {
        TimeSpan backOff = BackOffMin;
        while (!_stop.IsCancellationRequested)
        {
            long startedAt = _clock.GetTimestamp();
            if (await RunOnceAsync().ConfigureAwait(false) is not { } exit)
            {
                break;
            }

            if (!Started.IsCompleted && (exit.NeedsAPerson || _isOnlyStore))
            {
                _whyDown = $"KvStore's store did not start: {exit.Cause} (exit code {exit.Code})";
                _started.SetException(new InvalidOperationException(_whyDown));
                return;
            }

            // One bad disk does not end the application: its client uses the other members.
            _started.TrySetResult();
            backOff = _clock.GetElapsedTime(startedAt) >= StableAfter ? BackOffMin : backOff;
            _whyDown = $"the store has exited with code {exit.Code}: {exit.Cause}";
            _log.LogError("{Why}; it restarts in {Seconds} s", _whyDown, backOff.TotalSeconds);
            await Task.Delay(backOff, _clock, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            backOff = backOff * 2 < BackOffMax ? backOff * 2 : BackOffMax;
        }

        _started.TrySetCanceled(_stop.Token);
    }

    /// <summary>Null = the store was asked to stop.</summary>
    private async Task<StoreExit?> RunOnceAsync()
    {
        try
        {
            RequireOwnData();
            using StoreProcess process = _start();
            _process = process;
            Task ended = process.Exited.WaitAsync(_stop.Token);
            await Task.WhenAny(process.Started, ended).ConfigureAwait(false);
            if (process.Started.IsCompleted)
            {
                KeepDataOutOfGit();
                _started.TrySetResult();
            }

            await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stop.IsCancellationRequested)
            {
                _whyDown = "the store is stopped";
                await process.StopAsync(StopPatience).ConfigureAwait(false);
                return null;
            }

            return await process.Exited.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (InvalidOperationException e)
        {
            const int EnvironmentCode = 4;
            return new StoreExit(EnvironmentCode, e.Message);
        }
        finally
        {
            _process = null;
        }
    }

    /// <summary>The only store would bootstrap an empty cluster, which the application's client rejects.</summary>
    private void RequireOwnData()
    {
        if (_isOnlyStore && Started.IsCompleted && _data is not null && IsAbsentOrEmpty(_data))
        {
            throw new InvalidOperationException(
                $"the directory {_data} has lost its files, and no other member has the data; bring the directory "
                    + "back, or restart the application to begin with an empty cluster");
        }
    }

    /// <summary>Only once the directory is the store's: the rule would hide the files of a wrong one.</summary>
    private void KeepDataOutOfGit()
    {
        try
        {
            if (Directory.Exists(_data))
            {
                GitIgnore.AddTo(_data);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log.LogWarning("git may track the store's files in {Directory}: {Reason}", _data, e.Message);
        }
    }

    private static bool IsAbsentOrEmpty(string folder)
    {
        try
        {
            return !Path.Exists(folder) || new DirectoryInfo(folder).EnumerateFileSystemInfos()
                .All(static entry => CommonFiles.IsSystemEntry(entry.Name));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The store names the cause.
            return false;
        }
    }
}
