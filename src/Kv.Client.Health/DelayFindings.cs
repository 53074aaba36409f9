using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>Names the disks, stores and links that are much slower than the others.</summary>
internal static class DelayFindings
{
    /// <summary>A shorter round trip may be that to a remote site, which is no fault.</summary>
    private const long FaultyRoundTripMs = 300;

    private const string CheckNetwork = "unless the sites are that far apart, check the network";

    public static IEnumerable<Finding> Of(ClusterSurvey survey) => survey.Stores
        .Select(store => OfStore(store.Id, survey.HealthOf(store.Id)))
        .OfType<Finding>()
        .Concat(OfLinks(survey))
        .Concat(survey.Answers.OrderBy(static answer => answer.Store.Id).SelectMany(OfBacklogs));

    private static IEnumerable<Finding> OfBacklogs(UnsafeSurveyResponse from) => from.BacklogMs
        .OrderBy(static link => link.Key)
        .Select(link => new Finding(
            Severity.Info,
            "link-congested",
            $"appends from store {from.Store.Id} wait {link.Value} ms on their way to store {link.Key}",
            "if it lasts, check the bandwidth between them",
            from.Store.Id,
            link.Key));

    private static Finding? OfStore(ulong store, StoreHealth health)
    {
        if (health.Slowness is not { } slow)
        {
            return null;
        }

        string text = SlownessRule.Describe(store, slow.Cause, slow.DelayMs, slow.UsualMs);
        return health.HasSlowDisk
            ? new Finding(Severity.Warning, "disk-slow", text, $"check the disk of store {store}", store)
            : new Finding(SeverityOf(slow.DelayMs), "store-far", text, CheckNetwork, store);
    }

    private static IEnumerable<Finding> OfLinks(ClusterSurvey survey)
    {
        List<(long Microseconds, ulong A, ulong B)> links = [.. LinksOf(survey).Order()];
        long usual = links.Count == 0 ? 0 : links[links.Count / 2].Microseconds;
        foreach ((long time, ulong a, ulong b) in links.Where(link => SlownessRule.IsSlow(link.Microseconds, usual)))
        {
            long ms = time / 1_000;
            string text = $"a round trip between stores {a} and {b} takes {ms} ms, "
                + $"and on most links {Math.Max(1, usual / 1_000)} ms";
            yield return new Finding(SeverityOf(ms), "link-slow", text, CheckNetwork, a, b);
        }
    }

    /// <summary>The links that both ends have measured, without those of far stores.</summary>
    private static IEnumerable<(long Microseconds, ulong A, ulong B)> LinksOf(ClusterSurvey survey)
    {
        UnsafeSurveyResponse[] near = [.. survey.Answers.Where(answer => !survey.HealthOf(answer.Store.Id).IsFar)];
        foreach (UnsafeSurveyResponse a in near)
        {
            foreach (UnsafeSurveyResponse b in near.Where(b => a.Store.Id < b.Store.Id))
            {
                if (a.RoundTripUs.TryGetValue(b.Store.Id, out ulong there)
                    && b.RoundTripUs.TryGetValue(a.Store.Id, out ulong back))
                {
                    yield return ((long)Math.Min(there, back), a.Store.Id, b.Store.Id);
                }
            }
        }
    }

    private static Severity SeverityOf(long roundTripMs) =>
        roundTripMs >= FaultyRoundTripMs ? Severity.Warning : Severity.Info;
}
