using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Finds where the regions inside a range meet, for splitting work into parts.</summary>
internal static class RegionBounds
{
    /// <summary>In order. They may be out of date, since any store supplies them while placement is down.</summary>
    public static async ValueTask<IReadOnlyList<byte[]>> FindAsync(
        KvClient client, KvRange range, CancellationToken cancellationToken)
    {
        var bounds = new List<byte[]>();
        ReadOnlyMemory<byte> start = range.Start.Memory;
        while (true)
        {
            var lookup = new RoutesOperation
            {
                Start = start,
                End = range.End.Memory,
                AcceptsStoreRoutes = true,
                NeedsRoute = true,
            };
            await client.RunAsync(lookup, cancellationToken).ConfigureAwait(false);
            int countBefore = bounds.Count;
            foreach (RegionRoute route in lookup.Routes!.Routes.Where(IsOfUserKeys))
            {
                ReadOnlyMemory<byte> end = RouteViews.ToInfo(route).EndKey;
                if (end.IsEmpty || !range.Contains(end))
                {
                    return bounds;
                }

                if (end.Span.SequenceCompareTo(start.Span) > 0)
                {
                    bounds.Add(end.ToArray());
                    start = end;
                }
            }

            if (!lookup.Routes.More || bounds.Count == countBefore)
            {
                return bounds;
            }
        }
    }

    private static bool IsOfUserKeys(RegionRoute route) =>
        route.Region is not null && route.Region.Id != RegionId.System.Value;
}
