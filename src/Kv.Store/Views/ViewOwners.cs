// Owns whose share each open view counts against (Share law). A view that another store's leader has opened counts as
// this store's own. Request admission and the view loop both use it, under a lock.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Views;

internal sealed class ViewOwners(Shares shares)
{
    /// <summary>An opening that was not applied within this time has failed.</summary>
    private const int OpeningMs = 15_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<ulong, Owner> _owners = [];

    /// <summary>True while a view is kept or is being opened.</summary>
    public bool HasViews => shares.Views.Used > 0;

    /// <summary>Null = the tenant may open a further view.</summary>
    public RegionError? WhyNoRoom(Tenant tenant, Instant now)
    {
        lock (_lock)
        {
            RegionError? error = TakeShare(tenant, now);
            if (error is null)
            {
                shares.Views.Return(tenant, 1);
            }

            return error;
        }
    }

    /// <summary>A leader of this store is asked to open the view. Null = it may.</summary>
    public RegionError? Open(ulong view, Tenant tenant, Instant now)
    {
        lock (_lock)
        {
            if (_owners.TryGetValue(view, out Owner? owner))
            {
                shares.Views.Return(owner.Tenant, 1);
                shares.Views.Take(tenant, 1);
                _owners[view] = owner with { Tenant = tenant };
                return null;
            }

            RegionError? error = TakeShare(tenant, now);
            if (error is null)
            {
                _owners.Add(view, new Owner(tenant, now.PlusMs(OpeningMs)));
            }

            return error;
        }
    }

    /// <summary>This store keeps the view until <see cref="End"/>.</summary>
    public void Keep(ulong view)
    {
        lock (_lock)
        {
            if (!_owners.TryGetValue(view, out Owner? owner))
            {
                shares.Views.Take(shares.Store, 1);
            }

            _owners[view] = new Owner(owner?.Tenant ?? shares.Store, Instant.Never);
        }
    }

    public void End(ulong view)
    {
        lock (_lock)
        {
            if (_owners.Remove(view, out Owner? owner))
            {
                shares.Views.Return(owner.Tenant, 1);
            }
        }
    }

    /// <summary>Returns the shares of the openings that have failed.</summary>
    public void EndFailed(Instant now)
    {
        lock (_lock)
        {
            foreach (ulong view in _owners.Where(one => one.Value.Until <= now).Select(static one => one.Key).ToArray())
            {
                End(view);
            }
        }
    }

    private RegionError? TakeShare(Tenant tenant, Instant now)
    {
        EndFailed(now);
        return shares.Views.TryTake(tenant, 1) ? null : shares.Views.Reject(tenant);
    }

    private sealed record Owner(Tenant Tenant, Instant Until);
}
