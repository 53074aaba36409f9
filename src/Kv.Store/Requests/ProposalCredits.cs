using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <summary>
/// The cost of the proposals that a store has let in and not yet answered. Tenants share it, in the store and in each
/// region. The system region draws on a share of its own, so that user work cannot starve it (System region law).
/// </summary>
internal sealed class ProposalCredits(Shares shares, long bytesPerRegionMax)
{
    private readonly FairPool _pool = shares.Writes;

    public long Bytes => _pool.Used;

    public Shares Shares => shares;

    /// <summary>The most that work counts. Only one write of this cost fits at a time.</summary>
    public long CostMax => Math.Min(_pool.Limit, bytesPerRegionMax) * 3 / 4;

    /// <summary>
    /// What a write counts: its bytes and the work that it causes, so far as that still lets it pass.
    /// </summary>
    public long CostOf(int commandBytes, long workBytes) =>
        Math.Max(commandBytes, Math.Min(commandBytes + workBytes, CostMax));

    /// <summary>Null = a write of this cost would fit the tenant's share now.</summary>
    public RegionError? Check(Tenant tenant, long cost)
    {
        if (!_pool.TryTake(tenant, cost, FairShare.PriorityOf(cost, isUrgent: true)))
        {
            return _pool.Reject(tenant);
        }

        _pool.Return(tenant, cost);
        return null;
    }

    /// <summary>Null = the credits were taken.</summary>
    public RegionError? Take(RegionHandle region, Tenant tenant, long cost, bool isUrgent)
    {
        Priority priority = FairShare.PriorityOf(cost, isUrgent);
        bool isSystem = region.Descriptor.IsSystem;
        if (!isSystem && !_pool.TryTake(tenant, cost, priority))
        {
            return _pool.Reject(tenant);
        }

        // A region's own limit matters only where it is below the store's.
        long inRegion = region.AddProposalBytes(cost);
        long own = isSystem ? inRegion : Math.Min(inRegion, tenant.Used(Resource.Writes));
        bool isLimited = isSystem || bytesPerRegionMax < _pool.Limit;
        if (isLimited && !FairShare.Allows(own, inRegion, FairShare.LimitFor(priority, bytesPerRegionMax)))
        {
            Return(region, tenant, cost);
            return Errors.Busy(
                $"too many bytes of writes wait in region {region.Id} (raft.proposalBytesPerRegionMax)", 50);
        }

        return null;
    }

    public void Return(RegionHandle region, Tenant tenant, long cost)
    {
        long left = region.AddProposalBytes(-cost);
        Invariant.Require(left >= 0);
        if (!region.Descriptor.IsSystem)
        {
            _pool.Return(tenant, cost);
        }
    }
}
