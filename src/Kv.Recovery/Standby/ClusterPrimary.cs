using System.Runtime.CompilerServices;
using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>A real cluster as the primary.</summary>
internal sealed class ClusterPrimary(IKvClient client, DemotionGrant? grant = null) : IPrimary
{
    /// <summary>Few and large polls cost the primary less, and a step does not wait for this.</summary>
    public const int RestMs = 250;

    /// <summary>A step after a long outage may copy all data from one view.</summary>
    private static readonly TimeSpan ViewAgeMax = TimeSpan.FromDays(1);

    /// <summary>Thousands of regions need more than the default.</summary>
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(2);

    public RowLimits Limits => RowLimits.Of(client);

    public WriteSwitch Modes { get; } = WriteSwitch.Of(client, grant);

    /// <summary>False = it is the cluster of --seeds, so its errors need not name it.</summary>
    public bool IsSecondCluster { get; init; } = true;

    /// <summary>Other errors of the same command concern the standby.</summary>
    public static KvException Named(KvException cause) =>
        cause is KvInvalidRequestException or { IsClusterReplaced: true }
            ? cause
            : new KvException($"the cluster of --primary cannot be used: {cause.Message}", cause);

    public async IAsyncEnumerable<KvChanges> WatchAsync(
        KvCursor? from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        KvException? stall = null;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var options = new KvWatchOptions
        {
            From = from,
            FromNow = true,
            KeysOnly = true,
            Touches = true,
            RestMs = RestMs,
            OnStall = End,
        };
        await using IAsyncEnumerator<KvChanges> batches =
            client.WatchAsync(KvRange.All, options, ending.Token).GetAsyncEnumerator(ending.Token);
        while (await MoveNextAsync())
        {
            yield return batches.Current;
        }

        void End(KvException? cause)
        {
            if (cause is not null && Interlocked.CompareExchange(ref stall, cause, null) is null)
            {
                try
                {
                    ending.CancelAfter(TimeSpan.Zero);
                }
                catch (ObjectDisposedException)
                {
                    // The watch has ended meanwhile.
                }
            }
        }

        async ValueTask<bool> MoveNextAsync()
        {
            try
            {
                return await batches.MoveNextAsync();
            }
            catch (OperationCanceledException) when (stall is not null)
            {
                throw IsSecondCluster ? Named(stall) : stall;
            }
            catch (KvAccessDeniedException cause) when (IsSecondCluster)
            {
                throw Named(cause);
            }
        }
    }

    public async Task<ulong> FindSuccessorAsync(CancellationToken cancellationToken)
    {
        await using KvView first = await client.OpenViewAsync(new KvRange("", "\0"), options: null, cancellationToken);
        return PrimaryView.SuccessorOf(first.Reader);
    }

    public async Task<PrimaryView> OpenViewAsync(
        StandbyView? standby, Action<TimeSpan> onPause, CancellationToken cancellationToken)
    {
        var options =
            new KvViewOptions { AgeMax = ViewAgeMax, PauseMax = PauseMax, OnPause = onPause, Standby = standby };
        KvView view = await client.OpenViewAsync(KvRange.All, options, cancellationToken);
        return new PrimaryView(view.Reader, view.DisposeAsync);
    }
}
