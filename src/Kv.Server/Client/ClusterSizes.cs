// Owns the sizes below a prefix in the whole cluster: each region is measured once, by a store that has it. The store's
// own calls have every right, so its callers are checked before (Access law).
using Google.Protobuf;
using Grpc.Core;
using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Health;
using Kv.Protocol;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Admission;
using Kv.Server.Ports;
using Kv.Store;
using Kv.Store.Sharing;

namespace Kv.Server.Client;

internal sealed class ClusterSizes(KvClientOptions options, Func<Task<ClusterSurvey>> survey)
{
    /// <summary>Regions may change between the survey and their measurement.</summary>
    private const int AttemptsMax = 4;

    private static readonly TimeSpan RetryWait = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan StorePatience = TimeSpan.FromMinutes(1);

    // One of each at a time bounds their memory and CPU time.
    private readonly TenantTurns _asking = new();
    private readonly TenantTurns _measuring = new();

    public static Need NeedOf(ByteString prefix) =>
        new(AccessRight.Read, prefix, ByteString.CopyFrom(KeyOrder.PrefixEnd(prefix.Span) ?? []));

    /// <exception cref="RpcException">Some keys could not be measured.</exception>
    public async Task<PrefixSizesResponse> AskAllAsync(
        Tenant tenant, PrefixSizesRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return await _asking.RunAsync(tenant, () => AskAsync(request, cancellationToken), cancellationToken);
        }
        catch (KvException cause)
        {
            throw Refusal.Of(StatusCode.FailedPrecondition, $"some keys could not be measured: {cause.Message}");
        }
    }

    /// <summary>It reads from the disk, so it gets a thread of its own.</summary>
    public async Task<PrefixSizesResponse> MeasureAsync(
        Tenant tenant, LocalStore store, PrefixSizesRequest request, CancellationToken cancellationToken)
    {
        request.Separator = request.Separator.IsEmpty ? ByteString.CopyFromUtf8("/") : request.Separator;
        if (store.Sides.WhyOutdated is { } outdated)
        {
            throw Refusal.Of(StatusCode.FailedPrecondition, outdated);
        }

        if (request.Regions.Keys.FirstOrDefault(region => store.IsLost(new Base.RegionId(region))) is > 0 and var lost)
        {
            throw Refusal.Of(
                StatusCode.DataLoss, $"the keys of region {lost} were lost; other prefixes can still be measured");
        }

        Task<PrefixSizesResponse?> MeasureOnOwnThreadAsync() => Task.Factory.StartNew(
            () => store.MeasureLevels(request, cancellationToken),
            cancellationToken,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        try
        {
            PrefixSizesResponse? sizes = await _measuring.RunAsync(tenant, MeasureOnOwnThreadAsync, cancellationToken);
            return sizes ?? throw Refusal.Of(StatusCode.FailedPrecondition, "a region has just changed; try again");
        }
        catch (Engine.EngineDamagedException cause)
        {
            throw Refusal.Of(
                cause is Engine.TableDroppedException ? StatusCode.Unavailable : StatusCode.DataLoss, cause.Message);
        }
    }

    /// <summary>The regions that have the prefix, without a gap.</summary>
    private static IEnumerable<SurveyedRegion> RegionsOf(ClusterSurvey cluster, ByteString prefix)
    {
        byte[] next = KeySpace.ToInternal(prefix.Span);
        byte[] end = KeyOrder.PrefixEnd(next)!;
        IEnumerable<SurveyedRegion> all = cluster.Regions;
        foreach (SurveyedRegion region in all.OrderBy(static one => one.Descriptor.Start, KeyOrder.Instance))
        {
            if (KeyOrder.Instance.Compare(next, end) < 0 && region.Descriptor.Contains(next))
            {
                next = region.Descriptor.End;
                yield return region;
            }
        }

        if (KeyOrder.Instance.Compare(next, end) < 0)
        {
            throw new KvException("no store that responds has their region; see 'kvctl cluster check'");
        }
    }

    /// <summary>The leader's, or else that of the replica that has applied most.</summary>
    private static ulong StoreOf(SurveyedRegion region) => region.Descriptor.Peers
        .MaxBy(peer => (region.ReportOf(peer)?.Led, region.ReportOf(peer)?.Applied)).Store.Value;

    private async Task<PrefixSizesResponse> AskAsync(PrefixSizesRequest request, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await AskOnceAsync(request, cancellationToken);
            }
            catch (KvException) when (attempt < AttemptsMax)
            {
                await Task.Delay(RetryWait, options.Clock, cancellationToken);
            }
        }
    }

    private async Task<PrefixSizesResponse> AskOnceAsync(PrefixSizesRequest whole, CancellationToken cancellationToken)
    {
        ClusterSurvey cluster = await survey();
        IGrouping<ulong, SurveyedRegion>[] byStore = [.. RegionsOf(cluster, whole.Prefix).GroupBy(StoreOf)];
        PrefixSizesResponse[] parts = await Task.WhenAll(byStore.Select(async regions =>
        {
            PrefixSizesRequest request = whole.Clone();
            foreach (RegionDescriptor region in regions.Select(static one => one.Descriptor))
            {
                request.Regions.Add(region.Id.Value, region.Epoch.Version);
            }

            string address = cluster.AnswerOf(regions.Key)?.Store.ClientAddress
                ?? throw new KvException($"store {regions.Key} does not respond");
            await using var store = new KvAdmin(options with { Seeds = [address], OperationTimeout = StorePatience });
            return await store.PrefixSizesAsync(request, cancellationToken);
        }));
        var sums = new SizeSums(whole.Prefix);
        Array.ForEach(parts, sums.Add);
        return sums.ToResponse();
    }
}
