using System.Collections.Concurrent;
using System.Text.Json;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Health;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Server.Dashboard;

/// <summary>
/// Asks the cluster for the dashboard, as kvctl would. What needs placement is left out while there is none. All
/// viewers share one reading, so their number does not load the other stores.
/// </summary>
internal sealed class ClusterReader(KvClientOptions options, Func<ulong> ownStore) : IAsyncDisposable
{
    private const int HotRegionsMax = 1_000;

    private static readonly TimeSpan Freshness = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan StorePatience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PlacementPatience = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, KvAdmin> _stores = new(StringComparer.Ordinal);
    private readonly Lazy<KvAdmin> _placement = new(
        () => new KvAdmin(options with { OperationTimeout = PlacementPatience }), LazyThreadSafetyMode.PublicationOnly);

    private readonly SemaphoreSlim _reading = new(1, 1);
    private Reading? _last;
    private (Reading Of, byte[] Json)? _history;

    public async Task<Reading> ReadAsync()
    {
        await _reading.WaitAsync();
        try
        {
            return _last is not null && options.Clock.GetElapsedTime(_last.At) < Freshness
                ? _last
                : _last = await AskAsync();
        }
        finally
        {
            _reading.Release();
        }
    }

    /// <summary>The samples of all stores, as JSON.</summary>
    public async Task<byte[]> ReadHistoryAsync()
    {
        Reading reading = await ReadAsync();
        await _reading.WaitAsync();
        try
        {
            if (_history?.Of != reading)
            {
                _history = (reading, await AskHistoryAsync(reading.Survey));
            }

            return _history!.Value.Json;
        }
        finally
        {
            _reading.Release();
        }
    }

    /// <summary>Null = no store knows such a region.</summary>
    public async Task<RegionDetail?> ReadRegionAsync(Func<RegionDescriptor, bool> isWanted)
    {
        ClusterSurvey survey = (await ReadAsync()).Survey;
        if (survey.Regions.FirstOrDefault(region => isWanted(region.Descriptor)) is not { } found)
        {
            return null;
        }

        ExplainResponse? why = await TryAsync(
            _placement.Value.ExplainAsync(new ExplainRequest { RegionId = found.Descriptor.Id.Value }));
        return new RegionDetail(
            RegionRow.Of(found, survey, load: null),
            [.. found.Descriptor.Peers.Select(peer => PeerRow.Of(peer, found.ReportOf(peer)))],
            why?.Explanations);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (KvAdmin admin in _stores.Values.Concat(_placement.IsValueCreated ? [_placement.Value] : []))
        {
            await admin.DisposeAsync();
        }
    }

    private static async Task<T?> TryAsync<T>(ValueTask<T> call)
        where T : class
    {
        try
        {
            return await call;
        }
        catch (KvException)
        {
            return null;
        }
    }

    /// <summary>Thousands of regions take too long for the pool's few threads, which serve all connections.</summary>
    private static Task<T> ComputeAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public Task<ClusterSurvey> SurveyAsync() =>
        ClusterSurvey.TakeAsync("this store", options.Seeds, address => Store(address).UnsafeSurveyAsync());

    private KvAdmin Store(string address) => _stores.GetOrAdd(
        address, key => new KvAdmin(options with { Seeds = [key], OperationTimeout = StorePatience }));

    private async Task<Reading> AskAsync()
    {
        Task<HotRegionsResponse?> hot = TryAsync(_placement.Value.HotRegionsAsync(HotRegionsMax));
        Task<OperatorListResponse?> operators = TryAsync(_placement.Value.OperatorListAsync(ended: false));
        Task<ClusterStatusResponse?> listed = TryAsync(_placement.Value.ClusterStatusAsync());
        await Task.WhenAll(hot, operators, listed);
        ClusterSurvey survey = await ClusterSurvey.TakeConfirmedAsync(
            SurveyAsync, pause => Task.Delay(pause, options.Clock), ComputeAsync);
        ClusterStatusResponse? status = await listed;
        IEnumerable<StoreStatus> known = status?.Stores ?? [];
        StoreRow[] stores = await Task.WhenAll(survey.Stores.Select(async store => StoreRow.Of(
            known.FirstOrDefault(one => one.Store.Id == store.Id) ?? new StoreStatus { Store = store },
            survey,
            survey.AnswerOf(store.Id) is null ? null : await DiagnoseAsync(store, hasHistory: false))));
        long unixMs = options.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        (HotRegionsResponse? loads, OperatorListResponse? open) = (await hot, await operators);
        byte[] json = await ComputeAsync(() =>
        {
            Finding[] standby = SiteFindings.OfStandby(status?.Standby, options.Clock.GetUtcNow());
            Finding[] archive = ArchiveFindings.Of(status, options.Clock.GetUtcNow());
            Finding[] more = [.. RepairFindings.Of(known), .. standby, .. archive, .. QuotaFindings.Of(status)];
            var page = ClusterPage.Of(unixMs, survey, stores, loads, open, more);
            return JsonSerializer.SerializeToUtf8Bytes(
                page with
                {
                    ServedBy = ownStore(),
                    LastBackupUnixMs = status?.LastBackupUnixMs,
                    StandbyUnixMs = status?.Standby?.ReceivedUnixMs
                },
                DashboardJson.Default.ClusterPage);
        });
        return new Reading(survey, json, options.Clock.GetTimestamp());
    }

    private async Task<byte[]> AskHistoryAsync(ClusterSurvey survey)
    {
        StoreSamples[] stores = await Task.WhenAll(survey.Answers.Select(async answer =>
            new StoreSamples(answer.Store.Id, (await DiagnoseAsync(answer.Store, hasHistory: true))?.Samples ?? [])));
        return JsonSerializer.SerializeToUtf8Bytes(stores, DashboardJson.Default.StoreSamplesArray);
    }

    /// <summary>The page gets samples in place of the metrics.</summary>
    private async Task<DiagnoseResponse?> DiagnoseAsync(StoreInfo store, bool hasHistory)
    {
        DiagnoseResponse? response = await TryAsync(
            Store(store.ClientAddress).DiagnoseAsync(new DiagnoseRequest { Brief = true, History = hasHistory }));
        response?.Metrics = "";
        return response;
    }

    internal sealed record Reading(ClusterSurvey Survey, byte[] Json, long At);
}
