// Owns an operator who asks stores what 'kvctl region show', 'kvctl hot' and 'kvctl top' ask them. Each response
// has to be consistent in itself, whatever state the faults have left the store in.
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store;

namespace Kv.Simulation.Features;

internal sealed class SimMonitor(IReadOnlyList<SimStore> stores, FeatureTasks tasks)
{
    public Task LookAsync()
    {
        SimStore asked = tasks.Pick(stores);
        if (asked is { Store: { } store, Machine.IsPaused: false } && store.Regions() is { Count: > 0 } regions)
        {
            RegionDescriptor region = tasks.Pick(regions);
            store.DescribeRegion(region.Id, shown => CheckRegion(asked.Info.Id, shown));
            CheckHotKeys(region, store.HotKeys(region.Id));
            CheckCallers(store);
        }

        return Task.CompletedTask;
    }

    private void CheckRegion(ulong store, RegionShowResponse? shown)
    {
        if (shown is null)
        {
            return;
        }

        bool isLeader = shown.Status.LeaderStoreId == store;
        tasks.Require(
            shown.Peers.Count(static peer => peer.State == "leader") <= 1
                && shown.Status.Committed <= shown.LogLast
                && shown.LogFirst <= shown.LogLast + 1
                && (isLeader || shown.LeaseMsLeft == 0)
                && shown.Peers.All(peer => peer.Match <= shown.LogLast),
            $"store {store} shows a region that cannot exist: {shown}");
        tasks.Count("region shown");
    }

    private void CheckHotKeys(RegionDescriptor region, HotKeysResponse? hot) => tasks.Require(
        hot is null || (hot.Keys.Sum(static key => key.Samples) <= hot.Samples
            && hot.Keys.All(key => region.Contains(KeySpace.ToInternal(key.Key.Span)))),
        $"the hot keys of {region} are {hot}");

    private void CheckCallers(LocalStore store)
    {
        CallerRates rates = store.Shares.Traffic.Rates();
        store.Shares.Traffic.Mark();
        tasks.Require(
            rates.Busiest.All(static caller => caller is { RequestsPerSecond: >= 0, RejectionsPerSecond: >= 0 })
                && rates.Busiest.DistinctBy(static one => (one.User, one.Address)).Count() == rates.Busiest.Count,
            $"the busiest callers are {rates}");
    }
}
