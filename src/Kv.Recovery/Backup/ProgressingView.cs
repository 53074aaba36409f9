using Kv.Client;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>
/// A view that stays open for as long as its reader makes progress. A reader that hangs, for example on a network file
/// system, must not make the stores keep overwritten data for days.
/// </summary>
internal sealed class ProgressingView : IAsyncDisposable
{
    /// <summary>The view is closed when no row has been handled in one whole period of this length.</summary>
    public static readonly TimeSpan StallMax = TimeSpan.FromMinutes(30);

    /// <summary>The longest that stores allow.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromDays(7);

    private readonly CancellationTokenSource _done = new();
    private readonly Task _watching;
    private volatile bool _hasStalled;

    private ProgressingView(KvView view, TransferCounters counters, TimeProvider clock)
    {
        View = view;
        _watching = WatchAsync(counters, clock);
    }

    /// <summary>Reading it throws <see cref="ObjectDisposedException"/> once <see cref="HasStalled"/>.</summary>
    public KvView View { get; }

    public bool HasStalled => _hasStalled;

    public static async Task<ProgressingView> OpenAsync(
        IKvClient client, KvRange range, bool isPerRegion, TransferCounters counters, TimeProvider clock,
        CancellationToken cancellationToken)
    {
        var options = new KvViewOptions { PerRegion = isPerRegion, AgeMax = AgeMax };
        return new ProgressingView(await client.OpenViewAsync(range, options, cancellationToken), counters, clock);
    }

    public static RecoveryException Stalled(Exception cause) => RecoveryException.Failure(
        $"no row was read for {StallMax.TotalMinutes} minutes, so the stores have released the snapshot; check the "
            + "disk or program that gets the rows, and run the command again",
        cause);

    public async ValueTask DisposeAsync()
    {
        await _done.CancelAsync();
        await _watching;
        await View.DisposeAsync();
        _done.Dispose();
    }

    private async Task WatchAsync(TransferCounters counters, TimeProvider clock)
    {
        long seen;
        do
        {
            seen = counters.RowsEver;
            await Task.Delay(StallMax, clock, _done.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_done.IsCancellationRequested)
            {
                return;
            }
        }
        while (counters.RowsEver != seen);

        _hasStalled = true;
        await View.DisposeAsync();
    }
}
