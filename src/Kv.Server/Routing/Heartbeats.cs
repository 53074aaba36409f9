// Owns the writes to one response stream that may be quiet for long. A caller cannot tell silence from a frozen store,
// and a proxy closes a quiet connection, so a heartbeat ends each silence.
namespace Kv.Server.Routing;

internal sealed class Heartbeats(TimeSpan interval, TimeProvider clock) : IDisposable
{
    public const int IntervalMsMin = 500;
    public const int IntervalMsMax = 15_000;

    private readonly SemaphoreSlim _writing = new(1);
    private long _wroteAt = clock.GetTimestamp();

    /// <summary>The first heartbeat comes after this time, if it is shorter than the interval.</summary>
    public TimeSpan FirstAfter { get; init; } = TimeSpan.MaxValue;

    /// <exception cref="GatewayException">The interval is out of range; 0 = the longest.</exception>
    public static TimeSpan IntervalOf(long milliseconds) => milliseconds switch
    {
        0 => TimeSpan.FromMilliseconds(IntervalMsMax),
        >= IntervalMsMin and <= IntervalMsMax => TimeSpan.FromMilliseconds(milliseconds),
        _ => throw GatewayException.Invalid($"heartbeat_ms must be from {IntervalMsMin} to {IntervalMsMax}"),
    };

    /// <summary>Runs a write when no other is in progress.</summary>
    public async Task WriteAsync(Func<Task> write)
    {
        await _writing.WaitAsync(CancellationToken.None);
        try
        {
            await write();
        }
        finally
        {
            Volatile.Write(ref _wroteAt, clock.GetTimestamp());
            _writing.Release();
        }
    }

    /// <summary>Runs the work, which is cancelled if a heartbeat cannot be written.</summary>
    public async Task RunAsync(Func<CancellationToken, Task> work, Func<Task> beat, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task working = work(stop.Token);
        try
        {
            TimeSpan silence = FirstAfter < interval ? FirstAfter : interval;
            while (!working.IsCompleted)
            {
                TimeSpan left = silence - clock.GetElapsedTime(Volatile.Read(ref _wroteAt));
                if (left > TimeSpan.Zero)
                {
                    await working.WaitAsync(left, clock, CancellationToken.None)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
                else
                {
                    await WriteAsync(beat);
                    silence = interval;
                }
            }
        }
        catch
        {
            await stop.CancelAsync();
            await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        await working;
    }

    public void Dispose() => _writing.Dispose();
}
