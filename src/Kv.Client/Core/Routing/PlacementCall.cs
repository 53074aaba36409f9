// Owns one lookup on its way to the store that runs placement: first the one that answered last, then whom a refusal
// names, then every known store in turn, those that do not answer last. Once placement has failed to answer, any
// store is asked for the routes of its own replicas.
using System.Globalization;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <param name="pump">Of the cluster.</param>
/// <param name="asker">Gets the routes.</param>
/// <param name="first">The store to ask first; null = placement's.</param>
internal sealed class PlacementCall(ClientPump pump, IRoutesAsker asker, StoreLane? first = null) : Call(costBytes: 64)
{
    private const int HopsMax = 3;
    private const int AttemptTimeoutCapMs = 500;

    private readonly bool _seeksPlacement = first is null;
    private StoreLane? _named = first;
    private bool _isDetached;
    private bool _isElsewhere;
    private bool _isFound;
    private bool _hasFailed;

    /// <summary>Stores answered, and each of them that placement runs on another one.</summary>
    public bool IsPlacementMissing => _isElsewhere && !_isFound;

    public override bool Wanted => !_isDetached && asker.Wanted;

    public override Instant Deadline => asker.Deadline;

    public override int AttemptTimeoutMs(KvClientOptions options) =>
        Math.Min(AttemptTimeoutCapMs, (int)options.AttemptTimeout.TotalMilliseconds);

    public override void Dispatch()
    {
        if (!Wanted)
        {
            asker.OnAbandoned();
            return;
        }

        StoreLane? lane = _named ?? pump.PlacementLane;
        if (lane is null || (lane.IsDown && !lane.MayProbe(pump.Now)))
        {
            _hasFailed |= lane is not null;
            lane = NextLane();
        }

        _named = null;
        if (lane is null)
        {
            pump.Delay(this, BackoffKind.Placement);
        }
        else
        {
            pump.Queue(this, lane);
        }
    }

    public override void Fill(Request request)
    {
        request.Routes = asker.Ask();

        // A new client saves the round trips to the store that runs placement.
        request.Routes.FromStore |= (_hasFailed || !pump.HasHeard) && asker.AcceptsStoreRoutes;
    }

    public override void OnResponse(StoreLane lane, Response response)
    {
        if (_isDetached)
        {
            return;
        }

        RegionError? error =
            response.ResultCase == Response.ResultOneofCase.Error ? response.Error : response.Routes?.RegionError;
        if (error is null && response.Routes is { } routes)
        {
            // If a store's own routes help nobody, the next attempt asks another store.
            if (_seeksPlacement)
            {
                pump.PlacementLane = routes.FromStore ? null : lane;
            }

            Rotation += routes.FromStore ? 1 : 0;
            asker.OnRoutes(pump, routes);
            return;
        }

        bool isElsewhere = error?.KindCase == RegionError.KindOneofCase.NotPlacementLeader;
        _isElsewhere |= isElsewhere;
        _isFound |= !isElsewhere;
        LastError = string.Create(
            CultureInfo.InvariantCulture,
            $"routes at {lane.Address}: {error?.KindCase}: {error?.Message ?? "a response of the wrong kind"}");
        if (error is not null && DenialRetry.TryStart(pump, this, error))
        {
            return;
        }

        if (error?.InvalidRequest is not null && pump.Site.TryHoldDenied(this))
        {
            return;
        }

        if (error?.KindCase == RegionError.KindOneofCase.InvalidRequest)
        {
            asker.OnRefused(pump, KvAccessDeniedException.Of(error)
                ?? new KvInvalidRequestException(error.InvalidRequest.Field, error.Message));
        }
        else if (isElsewhere
            && error!.NotPlacementLeader.LeaderStore is { } named
            && pump.LearnStore(named) is { } namedLane
            && namedLane != lane
            && HopCount < HopsMax)
        {
            HopCount++;
            _named = namedLane;
            pump.DispatchSoon(this);
        }
        else
        {
            AskElsewhere(lane);
        }
    }

    public override void OnNotSent(StoreLane lane) => OnInDoubt(lane);

    public override void OnInDoubt(StoreLane lane)
    {
        LastError = $"routes at {lane.Address}: {lane.WhyUnanswered}";
        lane.HasMissedLookup = true;
        AskElsewhere(lane);
    }

    public void Detach()
    {
        _isDetached = true;
        if (!InFlight)
        {
            List?.Remove(this);
        }
    }

    /// <summary>The next store at once; a wait after each full round.</summary>
    private void AskElsewhere(StoreLane lane)
    {
        if (pump.PlacementLane == lane)
        {
            pump.PlacementLane = null;
        }

        _hasFailed = true;
        Rotation++;
        if (Rotation % pump.Lanes.Count == 0)
        {
            pump.Delay(this, BackoffKind.Placement);
        }
        else
        {
            pump.DispatchSoon(this);
        }
    }

    private StoreLane? NextLane()
    {
        // The stores that answer may all be cut off from placement. After a round of them, the others get turns too.
        bool triesAll = Rotation >= pump.Lanes.Count;
        StoreLane? spare = null;
        for (int i = 0; i < pump.Lanes.Count; i++)
        {
            StoreLane lane = pump.Lanes[(Rotation + i) % pump.Lanes.Count];
            if (lane.IsDown && !lane.MayProbe(pump.Now))
            {
                continue;
            }

            if (triesAll || lane is { IsDown: false, HasMissedLookup: false })
            {
                return lane;
            }

            if (spare is null || (spare.IsDown && !lane.IsDown))
            {
                spare = lane;
            }
        }

        return spare;
    }
}
