using Kv.Base;
using Kv.Placement.Cluster;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Driver;

/// <summary>Answers clients where regions are, and pushes changes to those that watch.</summary>
internal sealed class RouteTable(Leadership lead)
{
    /// <summary>Regions that have changed since the last push.</summary>
    private readonly SortedSet<RegionId> _changed = [];

    private readonly SortedDictionary<long, RouteWatch> _watches = [];

    /// <summary>Number of the list of stores that watchers have.</summary>
    private ulong _storesPushed = lead.Stores.ListNumber;

    public static RoutesResponse Busy() => Fail(
        "placement has too many requests waiting",
        static error => error.ServerIsBusy = new ServerIsBusy { Reason = "placement mailbox", RetryAfterMs = 100 });

    /// <param name="leaderHint">The store to ask instead; null = not known.</param>
    public static RoutesResponse NotLeading(StoreInfo? leaderHint) => Fail(
        "placement runs on another store",
        error => error.NotPlacementLeader = new NotPlacementLeader { LeaderStore = leaderHint });

    public RoutesResponse Answer(RoutesRequest request)
    {
        if (!lead.IsReady)
        {
            return NotReady("placement is starting");
        }

        if (!request.EndKey.IsEmpty && request.StartKey.Span.SequenceCompareTo(request.EndKey.Span) > 0)
        {
            return Fail(
                "start_key is after end_key",
                static error => error.InvalidRequest = new InvalidRequest { Field = "start_key" });
        }

        RoutesResponse response = NewPage(withStores: true);
        return request.StoresOnly ? response
            : request.RegionId != 0 ? AnswerById(new RegionId(request.RegionId), response)
            : AnswerByKey(request, response);
    }

    /// <summary>Sends what is known, then every change.</summary>
    public void Watch(RouteWatch watch)
    {
        if (_watches.Count >= lead.Options.WatchersMax)
        {
            watch.Sink(Fail(
                "too many watchers of routes",
                static error => error.ServerIsBusy = new ServerIsBusy { Reason = "watchers", RetryAfterMs = 1_000 }));
            return;
        }

        // While the state is being read nothing is known; all of it follows as changes.
        if (!lead.IsReady || PushKnown(watch))
        {
            _watches.Add(watch.Id, watch);
        }
    }

    public void Unwatch(long id) => _watches.Remove(id);

    public void NoteChanged(RegionId region) => _changed.Add(region);

    public void PushChanges()
    {
        bool isNewList = lead.Stores.ListNumber != _storesPushed;
        if (_changed.Count == 0 && !isNewList)
        {
            return;
        }

        foreach (RouteWatch watch in _watches.Values.ToArray())
        {
            RoutesResponse page = NewPage(isNewList);
            foreach (RegionId id in _changed)
            {
                if (lead.Regions.Find(id) is RegionEntry region && Wants(watch.Request, region))
                {
                    page.Routes.Add(Route(region));
                }
            }

            if ((page.Routes.Count > 0 || isNewList) && !watch.Sink(page))
            {
                _watches.Remove(watch.Id);
            }
        }

        _changed.Clear();
        _storesPushed = lead.Stores.ListNumber;
    }

    /// <summary>The leadership is over: watchers are told whom to ask.</summary>
    public void Close()
    {
        foreach (RouteWatch watch in _watches.Values)
        {
            watch.Sink(NotLeading(lead.Driver.LeaderHint));
        }

        _watches.Clear();
    }

    private static RoutesResponse Fail(string message, Action<RegionError> kind)
    {
        var error = new RegionError { Message = message };
        kind(error);
        return new RoutesResponse { RegionError = error };
    }

    private static RegionRoute Route(RegionEntry region) => new()
    {
        Region = region.Descriptor.ToUserMessage(),
        LeaderPeerId = region.Leader.Value,
        Term = region.Term,
    };

    private static bool Wants(RoutesRequest request, RegionEntry region)
    {
        RegionDescriptor descriptor = region.Descriptor;
        if (request.RegionId != 0)
        {
            return descriptor.Id.Value == request.RegionId;
        }

        return !request.StoresOnly
            && !descriptor.IsSystem
            && descriptor.Start.AsSpan().SequenceCompareTo(KeySpace.EndToInternal(request.EndKey.Span)) < 0
            && KeySpace.ToInternal(request.StartKey.Span).AsSpan().SequenceCompareTo(descriptor.End) < 0;
    }

    private RoutesResponse NotReady(string message)
    {
        RoutesResponse response = Fail(message, static error => error.NotReady = new NotReady());
        response.ClusterId = lead.Cluster.ClusterId;
        return response;
    }

    private RoutesResponse AnswerById(RegionId id, RoutesResponse response)
    {
        if (lead.Regions.Find(id) is { } region)
        {
            response.Routes.Add(Route(region));
            return response;
        }

        return lead.Liveness.CheckComplete()
            ? Fail($"no live store holds region {id}", error =>
                error.RegionNotFound = new RegionNotFound { RegionId = id.Value })
            : NotReady($"region {id} is not yet known");
    }

    private RoutesResponse AnswerByKey(RoutesRequest request, RoutesResponse response)
    {
        int limit = request.Limit == 0 || request.Limit > lead.Options.RoutesPerAnswerMax
            ? lead.Options.RoutesPerAnswerMax
            : (int)request.Limit;
        byte[] at = KeySpace.ToInternal(request.StartKey.Span);
        byte[] end = KeySpace.EndToInternal(request.EndKey.Span);
        do
        {
            if (response.Routes.Count == limit || lead.Regions.Containing(at) is not RegionEntry region)
            {
                break;
            }

            response.Routes.Add(Route(region));
            at = region.Descriptor.End;
        }
        while (at.AsSpan().SequenceCompareTo(end) < 0);

        response.More = at.AsSpan().SequenceCompareTo(end) < 0;
        if (response.Routes.Count == 0)
        {
            return NotReady(lead.Liveness.CheckComplete()
                ? "no live store has reported a region that holds this key"
                : "the region of this key is not yet known");
        }

        return response;
    }

    private bool PushKnown(RouteWatch watch)
    {
        RoutesResponse page = NewPage(withStores: true);
        foreach (RegionEntry region in lead.Regions.From(KeySpace.SystemStart))
        {
            if (!Wants(watch.Request, region))
            {
                continue;
            }

            if (page.Routes.Count == lead.Options.RoutesPerAnswerMax)
            {
                page.More = true;
                if (!watch.Sink(page))
                {
                    return false;
                }

                page = NewPage(withStores: false);
            }

            page.Routes.Add(Route(region));
        }

        return watch.Sink(page);
    }

    private RoutesResponse NewPage(bool withStores)
    {
        var page = new RoutesResponse { ClusterId = lead.Cluster.ClusterId };
        if (withStores)
        {
            page.Stores.AddRange(lead.Stores.All.Select(static store => store.Info));
        }

        return page;
    }
}
