using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Asks placement where regions and stores are. What it answers also feeds the client's own cache.</summary>
internal sealed class RoutesOperation : ClientOperation, IRoutesAsker
{
    private PlacementCall? _call;

    /// <summary>First key of interest; empty = from the first.</summary>
    public ReadOnlyMemory<byte> Start { get; init; }

    /// <summary>Keys from here on are of no interest; empty = to the last.</summary>
    public ReadOnlyMemory<byte> End { get; init; }

    /// <summary>Leave the regions out.</summary>
    public bool StoresOnly { get; init; }

    /// <summary>The answer; valid once completed without error.</summary>
    public RoutesResponse? Routes { get; private set; }

    /// <summary>Stores answered, and each of them that placement runs on another one.</summary>
    internal bool IsPlacementMissing => _call?.IsPlacementMissing == true;

    internal override string Kind => "routes";

    /// <inheritdoc cref="IRoutesAsker.AcceptsStoreRoutes"/>
    internal bool AcceptsStoreRoutes { get; init; }

    /// <summary>If a store has no replica of the start key, and so no route, another one is asked.</summary>
    internal bool NeedsRoute { get; init; }

    /// <summary>It asks for the write mode, which only a store with replicas knows.</summary>
    internal bool AsksForSite { get; init; }

    /// <summary>If the client knows all these stores, it completes without asking, and has no routes.</summary>
    internal IReadOnlyList<ulong>? WantedStoreIds { get; init; }

    internal override SiteChange AfterSiteChange => SiteChange.Moves;

    bool IRoutesAsker.AcceptsStoreRoutes => AcceptsStoreRoutes;

    bool IRoutesAsker.Wanted => !IsCompleted;

    Kv.Base.Instant IRoutesAsker.Deadline => Deadline;

    internal override KvInvalidRequestException? Check(Limits limits) => RequestChecks.Range(Start, End, limits);

    internal override void Begin(ClientPump pump)
    {
        if (WantedStoreIds?.All(id => pump.LaneOf(id) is not null) == true)
        {
            pump.Finish(this, error: null);
            return;
        }

        _call = new PlacementCall(pump, this, first: AsksForSite ? pump.Site.Serving : null);
        _call.Dispatch();
    }

    RoutesRequest IRoutesAsker.Ask() => new()
    {
        StartKey = ByteString.CopyFrom(Start.Span),
        EndKey = ByteString.CopyFrom(End.Span),
        StoresOnly = StoresOnly,
        FromStore = AsksForSite,
    };

    void IRoutesAsker.OnRoutes(ClientPump pump, RoutesResponse routes)
    {
        if (pump.Site.Use == SiteUse.Left || pump.Site.TryHold(_call!))
        {
            return;
        }

        if (NeedsRoute && routes is { FromStore: true, Routes.Count: 0 })
        {
            pump.Delay(_call!, BackoffKind.RegionMiss);
            return;
        }

        Routes = routes;
        pump.Finish(this, error: null);
    }

    void IRoutesAsker.OnAbandoned()
    {
    }

    void IRoutesAsker.OnRefused(ClientPump pump, KvException error)
    {
        if (!IsCompleted)
        {
            pump.Finish(this, error);
        }
    }

    internal override Exception DescribeEnd(string what, Exception? cause)
    {
        if (cause is not null)
        {
            return cause;
        }

        return new KvTimeoutException($"lookup of routes {what}: {_call!.Describe()}");
    }

    internal override void DetachCalls() => _call?.Detach();
}
