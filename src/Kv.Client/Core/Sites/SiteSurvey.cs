using System.Net;
using Kv.Client.Hosting;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Asks all seeds of all sites at the same time.</summary>
internal sealed class SiteSurvey(IReadOnlyList<ISeedProbe> probes) : IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    public IEnumerable<KvClientOptions> Sites => probes.Select(static probe => probe.Site);

    public bool HasSeveralSites => probes.Count > 1;

    public bool HasSeveralSeeds => probes is not [{ Site.Seeds.Count: 1 }];

    public static SiteSurvey Of(IEnumerable<KvClientOptions> sites) =>
        new([.. sites.Select(static site => new SeedProbe(site))]);

    /// <summary>
    /// Chooses a site once, for a caller that does not follow a promotion. If no seed tells its cluster, it returns the
    /// first site as it is, whose calls then report the true cause.
    /// </summary>
    /// <exception cref="KvInvalidRequestException">The seeds lead to unrelated clusters.</exception>
    /// <exception cref="KvUnavailableException">No site was the primary within the timeout.</exception>
    public static async Task<KvClientOptions> ChooseOnceAsync(
        KvClientOptions[] sites, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        KvClientOptions first = sites[0];
        if (first.IgnoresSites || (sites is [{ Seeds: [var seed] }] && IPEndPoint.TryParse(seed, out _)))
        {
            return first;
        }

        using SiteSurvey survey = Of(sites);
        SiteMap map = survey.NewMap();
        var early = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        long began = first.Clock.GetTimestamp();
        while (true)
        {
            await Task.WhenAny(survey.RunAsync(Add), early.Task).WaitAsync(cancellationToken).ConfigureAwait(false);
            lock (map)
            {
                map.IsSurveyed = true;
                if (early.Task.IsCompleted || map.IsEmpty)
                {
                    return first;
                }

                if (map.FindOnlyCluster() is not null)
                {
                    return first;
                }

                if (map.Choose() is { } clusterId)
                {
                    return map.OptionsOf(clusterId, sites);
                }

                if (map.FindConflict() is { } conflict)
                {
                    throw SiteMap.ErrorOf(conflict);
                }

                if (first.Clock.GetElapsedTime(began) + RetryPause >= (timeout ?? first.OperationTimeout))
                {
                    throw new KvUnavailableException(map.Describe());
                }
            }

            await Task.Delay(RetryPause, first.Clock, cancellationToken).ConfigureAwait(false);
        }

        void Add(string machine, RoutesResponse routes)
        {
            lock (map)
            {
                map.Add(machine, routes.ClusterId, routes);
                if (!map.IsSurveyed && map.Choose() is not null)
                {
                    early.TrySetResult();
                }
            }
        }
    }

    public SiteMap NewMap() => new([.. Sites.SelectMany(static site => site.Seeds)], HasSeveralSites)
    {
        AnySite = probes[0].Site.AnySite,
    };

    /// <summary>Ends when every machine has responded, failed or timed out.</summary>
    public Task RunAsync(Action<string, RoutesResponse> onResponse) => Task.WhenAll(probes.Select(async probe =>
    {
        IReadOnlyList<string> machines = await probe.ListMachinesAsync().ConfigureAwait(false);
        await Task.WhenAll(machines.Select(async machine =>
        {
            if (await probe.AskAsync(machine).ConfigureAwait(false) is { } routes)
            {
                onResponse(machine, routes);
            }
        })).ConfigureAwait(false);
    }));

    public void Dispose()
    {
        foreach (ISeedProbe probe in probes)
        {
            probe.Dispose();
        }
    }
}
