// Owns the periodic lookup of the cluster's stores, by which an idle client outlives its seeds. Nobody waits for it,
// and it gives up until its next turn.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

internal sealed class StoreListLookup : IRoutesAsker
{
    private const int BudgetMs = 3_000;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private readonly ClientPump _pump;

    private StoreListLookup(ClientPump pump)
    {
        _pump = pump;
        Deadline = pump.Now.PlusMs(BudgetMs);
    }

    public Instant Deadline { get; }

    public bool Wanted => _pump.Now < Deadline;

    public bool AcceptsStoreRoutes => false;

    /// <summary>Repeats the lookup until the timer is disposed.</summary>
    public static ITimer Start(ClientPump pump) =>
        pump.Options.Clock.CreateTimer(_ => pump.Post(() => Begin(pump)), null, Period, Period);

    public RoutesRequest Ask() => new() { StoresOnly = true };

    public void OnRoutes(ClientPump pump, RoutesResponse routes)
    {
        // The pump has learned the stores.
    }

    public void OnAbandoned()
    {
    }

    public void OnRefused(ClientPump pump, KvException error)
    {
        // The application's own calls report a denial.
    }

    private static void Begin(ClientPump pump)
    {
        // A client that connects lazily stays silent until its first call.
        if (pump.HasHeard && pump.Site.Use != SiteUse.Left)
        {
            pump.DispatchSoon(new PlacementCall(pump, new StoreListLookup(pump)));
        }
    }
}
