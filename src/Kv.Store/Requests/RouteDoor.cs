// Owns the requests for routes. Placement answers them. A client that cannot reach placement gets the routes of this
// store's own peers, which may be out of date; the leaders' errors correct them (Epoch law).
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal sealed class RouteDoor(StoreContext context, RegionTable table, KnownStores stores, RegionClock regionClock)
{
    private const int OwnRoutesMax = 256;

    public RegionError? Answer(Request request, IResponseSink sink)
    {
        if (context.SystemListener is not { } placement)
        {
            return new RegionError
            {
                Message = "this store does not run placement",
                NotPlacementLeader = new NotPlacementLeader { LeaderStore = stores.Find(stores.SystemLeader.Store) },
            };
        }

        placement.OnRoutes(request.Routes, routes =>
        {
            if (request.Routes.FromStore
                && routes.RegionError is { NotPlacementLeader: not null } or { NotReady: not null })
            {
                routes = OwnRoutes(request.Routes);
            }

            routes.Site = Sites.Describe(table);

            // A client's first stamp: an idle region's own time may lie far back, below other regions' floors (Once
            // law).
            routes.RegionTime = Math.Max(routes.RegionTime, regionClock.Now());
            sink.OnResponse(new Response { Id = request.Id, RegionTime = routes.RegionTime, Routes = routes });
        });
        return null;
    }

    /// <summary>The region of the start key and those that follow it here; none if this store has no peer.</summary>
    private RoutesResponse OwnRoutes(RoutesRequest request)
    {
        var response = new RoutesResponse { ClusterId = context.Cluster.Value, FromStore = true, More = true };
        response.Stores.Add(context.Self);
        response.Stores.AddRange(
            stores.Others().Where(static store => store.Incarnation != KnownStores.LostIncarnation));
        byte[] key = KeySpace.ToInternal(request.StartKey.Span);
        while (!request.StoresOnly && response.Routes.Count < OwnRoutesMax && table.FindByKey(key) is { } region
            && region.Descriptor.Contains(key))
        {
            response.Routes.Add(Errors.Route(region));
            key = region.Descriptor.End;
        }

        return response;
    }
}
