using Google.Protobuf;
using Grpc.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Admin;

/// <summary>Provides administrative procedures that take several calls of <see cref="KvAdmin"/>.</summary>
public static class KvAdminExtensions
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>Placement says that it is stuck before it has looked everywhere.</summary>
    private static readonly TimeSpan BlockedMax = TimeSpan.FromSeconds(15);

    /// <summary>Placement that moves more often than this during one split is in trouble.</summary>
    private const int MovesMax = 5;

    /// <summary>A drain outlasts elections. So many failed calls in a row are no election.</summary>
    private const int FailuresMax = 3;

    /// <summary>
    /// Waits until every store is up and every region has a leader. It keeps waiting while the cluster is unreachable.
    /// </summary>
    /// <param name="admin">The administration client.</param>
    /// <param name="cancellationToken">Ends the wait; there is no other timeout.</param>
    /// <returns>The status of the healthy cluster.</returns>
    public static async Task<ClusterStatusResponse> WaitUntilHealthyAsync(
        this KvAdmin admin, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(admin);
        while (true)
        {
            try
            {
                ClusterStatusResponse status = await admin.ClusterStatusAsync(cancellationToken).ConfigureAwait(false);
                if (status is { Complete: true, RegionCount: > 0, RegionsWithoutLeader: 0 }
                    && status.Stores.All(static store => store.State == StoreState.Up))
                {
                    return status;
                }
            }
            catch (KvException e) when (e is KvUnavailableException { IsClosed: false } or KvTimeoutException
                || e.InnerException is RpcException { StatusCode: StatusCode.FailedPrecondition })
            {
                // It is starting, or none of its stores runs yet, or the store that answers has yet to hear that the
                // cluster is founded.
            }

            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Splits the region that holds <paramref name="key"/> at that key, unless a region already begins there. It
    /// retries if placement moves to another store.
    /// </summary>
    /// <param name="admin">The administration client.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The region that begins at the key.</returns>
    /// <exception cref="KvException">The region could not be split.</exception>
    public static async Task<RegionStatus> SplitAsync(
        this KvAdmin admin, KvBytes key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(admin);
        var first = ByteString.CopyFrom(key.ThrowIfNull(nameof(key)).Span);
        ulong term = (await admin.ClusterStatusAsync(cancellationToken).ConfigureAwait(false)).PlacementTerm;
        for (int moves = 0; ; moves++)
        {
            try
            {
                return await FindOrSplitAsync(admin, first, cancellationToken).ConfigureAwait(false);
            }
            catch (KvException e) when (e is not KvInvalidRequestException && moves < MovesMax)
            {
                // An operator ends with the placement that began it, whether or not its order has been carried out.
                ClusterStatusResponse status = await admin.ClusterStatusAsync(cancellationToken).ConfigureAwait(false);
                if (status.PlacementTerm == term)
                {
                    throw;
                }

                term = status.PlacementTerm;
                for (TimeSpan waited = TimeSpan.Zero;
                    status is not { Complete: true, RegionsWithoutLeader: 0 } && waited < BlockedMax;
                    waited += Pause)
                {
                    await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
                    status = await admin.ClusterStatusAsync(cancellationToken).ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>
    /// Drains a store, and waits until it holds no replicas and can be shut down. Calling it again resumes the wait.
    /// </summary>
    /// <param name="admin">The administration client.</param>
    /// <param name="storeId">The store to drain.</param>
    /// <param name="progress">Receives the store's status; <see cref="StoreStatus.Drain"/> shows what is left.</param>
    /// <param name="cancellationToken">Ends the wait; the drain continues.</param>
    /// <exception cref="KvException">
    /// No other store can take the replicas, or placement was unreachable three times in a row.
    /// </exception>
    public static async Task EmptyStoreAsync(
        this KvAdmin admin,
        ulong storeId,
        IProgress<StoreStatus>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(admin);
        TimeSpan blocked = TimeSpan.Zero;
        while (true)
        {
            // Asked again it answers how far it is.
            DrainStoreResponse answer = await DrainAsync(admin, storeId, cancellationToken).ConfigureAwait(false);
            progress?.Report(answer.Store);

            // Blocked with no peers: placement does not know yet what the store holds.
            if (answer.Store is { PeerCount: 0, Drain: { PeersLeft: 0, Blocked: "" } })
            {
                return;
            }

            string why = answer.Store.Drain?.Blocked ?? "";
            blocked = why.Length > 0 ? blocked + Pause : TimeSpan.Zero;
            if (blocked > BlockedMax)
            {
                throw new KvException($"store {storeId} cannot be emptied: {why}");
            }

            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task<DrainStoreResponse> DrainAsync(
        KvAdmin admin, ulong storeId, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await admin.DrainStoreAsync(new DrainStoreRequest { StoreId = storeId }, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (KvException e) when (attempt < FailuresMax && IsPassing(e))
            {
                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Placement's refusals have one code, and those that pass say so in their last words.</summary>
    private static bool IsPassing(KvException failure) => failure is KvUnavailableException or KvTimeoutException
        || (failure.InnerException is RpcException refusal
            && refusal.Status.Detail.EndsWith("try again", StringComparison.Ordinal));

    private static async Task<RegionStatus> FindOrSplitAsync(
        KvAdmin admin, ByteString first, CancellationToken cancellationToken)
    {
        if (await FindAsync(admin, first, cancellationToken).ConfigureAwait(false) is { } known)
        {
            return known;
        }

        try
        {
            SplitRegionResponse split = await admin.SplitRegionAsync(
                new SplitRegionRequest { SplitKeys = { first } }, cancellationToken).ConfigureAwait(false);
            return split.Regions.First(region => region.Region.StartKey.Equals(first));
        }
        catch (KvException e) when (e.InnerException is RpcException { StatusCode: StatusCode.FailedPrecondition })
        {
            // Another caller may have had its turn first, with the same key.
            if (await FindAsync(admin, first, cancellationToken).ConfigureAwait(false) is { } made)
            {
                return made;
            }

            throw;
        }
    }

    private static async Task<RegionStatus?> FindAsync(
        KvAdmin admin, ByteString first, CancellationToken cancellationToken)
    {
        var request = new RegionListRequest { StartKey = first, Limit = 1 };
        RegionListResponse there = await admin.RegionListAsync(request, cancellationToken).ConfigureAwait(false);
        return there.Regions.FirstOrDefault(region => region.Region.StartKey.Equals(first));
    }
}
