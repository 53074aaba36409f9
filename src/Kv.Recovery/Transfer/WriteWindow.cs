using Kv.Base;

namespace Kv.Recovery.Transfer;

/// <summary>Keeps bulk writes in flight. Disposing it waits for those that a failure has left.</summary>
/// <param name="window">May be shared by writers on the same line.</param>
/// <param name="clock">Times the writes.</param>
internal sealed class WriteWindow(ByteWindow window, TimeProvider clock) : IAsyncDisposable
{
    public const int CountPreset = 256;

    /// <summary>A near cluster is kept busy by fewer bytes, and more would outlive two garbage collections.</summary>
    private const long BytesPerMs = 256 * 1024;

    private const long NearBytes = 1 << 20;

    private readonly Queue<(Task Write, long Bytes)> _running = new();
    private long _bytes;

    public int CountMax { get; init; } = CountPreset;

    private bool IsFull => !window.HasRoom || _running.Count >= CountMax || CoversRoundTrip;

    private bool CoversRoundTrip => (_bytes - NearBytes) / BytesPerMs > window.ShortestMs;

    public static ByteWindow NewLine() => new(firstBytes: 512 * 1024, bytesMax: 16 << 20);

    /// <summary>Returns when there is room for another write.</summary>
    public async Task AddAsync(Task write, long bytes)
    {
        _running.Enqueue((TimeAsync(write, bytes), bytes));
        _bytes += bytes;
        while (_running.Count > 0 && (_running.Peek().Write.IsCompleted || IsFull))
        {
            await TakeOldestAsync();
        }
    }

    public async Task DrainAsync()
    {
        while (_running.Count > 0)
        {
            await TakeOldestAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        while (_running.Count > 0)
        {
            await TakeOldestAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task TakeOldestAsync()
    {
        (Task write, long bytes) = _running.Dequeue();
        _bytes -= bytes;
        return write;
    }

    private async Task TimeAsync(Task write, long bytes)
    {
        var began = Instant.Now(clock);
        window.Add(bytes);
        try
        {
            await write;
        }
        finally
        {
            window.Complete(bytes, Instant.Now(clock).MsSince(began));
        }
    }
}
