namespace Kv.Store.Transactions;

/// <summary>
/// What the requests in all key queues cost, counted again in each turn. Tenants share it (Share law).
/// </summary>
internal sealed class KeyWaitCosts
{
    /// <summary>Beyond its share of this a request gets key_held at once, and its caller retries (Queue law).</summary>
    private const long CostMax = 16L << 20;

    private readonly Dictionary<Tenant, long> _byTenant = [];
    private long _all;

    public void Clear()
    {
        _byTenant.Clear();
        _all = 0;
    }

    public bool Allows(KeyWaiter waiter)
    {
        long own = waiter.Tenant is { } tenant ? _byTenant.GetValueOrDefault(tenant) : _all;
        return FairShare.Allows(own + waiter.Cost, _all + waiter.Cost, CostMax);
    }

    public void Add(KeyWaiter waiter)
    {
        _all += waiter.Cost;
        if (waiter.Tenant is { } tenant)
        {
            _byTenant[tenant] = _byTenant.GetValueOrDefault(tenant) + waiter.Cost;
        }
    }
}
