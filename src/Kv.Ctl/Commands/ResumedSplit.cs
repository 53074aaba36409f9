using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>
/// A split that survives a move of placement. It names its keys or the region's version, so it cannot split twice.
/// </summary>
internal static class ResumedSplit
{
    private const int AttemptsMax = 4;

    public static async ValueTask<SplitRegionResponse> RunAsync(
        SharedTimeout calls, SplitRegionRequest wish, CancellationToken cancellationToken)
    {
        Region? before = wish.DryRun ? null : await FindAsync(calls, wish, cancellationToken);
        if (before is null)
        {
            return await calls.CallAsync(admin => admin.SplitRegionAsync(wish, cancellationToken));
        }

        SplitRegionRequest request = wish.Clone();
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await calls.CallAsync(admin => admin.SplitRegionAsync(request, cancellationToken));
            }
            catch (KvException cause) when (!IsTimeout(cause) && (attempt > 1 || cause is KvUndeterminedException))
            {
                RegionStatus[] parts = await LookAsync(calls, before, cause, cancellationToken);
                if (parts.Length > 1 && parts.All(static part => part.LeaderStoreId != 0)
                    && wish.SplitKeys.All(key => parts.Any(part => part.Region.StartKey == key)))
                {
                    return new SplitRegionResponse { Regions = { parts } };
                }

                if (attempt == AttemptsMax)
                {
                    throw;
                }

                // A key cannot split twice, and others may have split the region at theirs meanwhile.
                request.Version = wish.SplitKeys.Count == 0 ? before.Epoch.Version : wish.Version;
            }
        }
    }

    private static bool IsTimeout(KvException cause) =>
        cause.InnerException is Grpc.Core.RpcException { StatusCode: Grpc.Core.StatusCode.DeadlineExceeded };

    /// <summary>The regions in the old range.</summary>
    private static async Task<RegionStatus[]> LookAsync(
        SharedTimeout calls, Region before, KvException interruption, CancellationToken cancellationToken)
    {
        try
        {
            // A new placement learns of a split a moment after the stores.
            await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            IReadOnlyList<RegionStatus> regions = await calls.CallAsync(admin => admin.RegionsAsync(cancellationToken));
            return [.. regions.Where(part => IsPartOf(part, before))];
        }
        catch (KvException)
        {
            throw new KvUndeterminedException(interruption.Message, interruption);
        }
    }

    private static bool IsPartOf(RegionStatus part, Region whole) => !part.System
        && part.Region.StartKey.Span.SequenceCompareTo(whole.StartKey.Span) >= 0
        && (whole.EndKey.IsEmpty || part.Region.StartKey.Span.SequenceCompareTo(whole.EndKey.Span) < 0);

    /// <summary>The region before the split; null = placement does not name one.</summary>
    private static async Task<Region?> FindAsync(
        SharedTimeout calls, SplitRegionRequest wish, CancellationToken cancellationToken)
    {
        SplitRegionRequest check = wish.Clone();
        check.DryRun = true;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                SplitRegionResponse found =
                    await calls.CallAsync(admin => admin.SplitRegionAsync(check, cancellationToken));
                return found.Regions is [var only] ? only.Region : null;
            }
            catch (KvUndeterminedException cause) when (!IsTimeout(cause) && attempt < AttemptsMax)
            {
                // The check waits for the region's turn too, and has changed nothing.
            }
        }
    }
}
