using Kv.Protocol.V1;

namespace Kv.Store.Sharing;

/// <summary>The bytes that one call or request has in the memory pool. One thread at a time uses it.</summary>
public sealed class Reservation(FairPool pool, Tenant tenant) : IDisposable
{
    public Tenant Tenant { get; private set; } = tenant;

    /// <summary>Whether it has <see cref="Priority.Urgent"/> while it is small.</summary>
    public bool IsUrgent { get; set; }

    public long Bytes { get; private set; }

    /// <summary>Grows to at least this size, if the tenant's share allows it.</summary>
    public bool TryGrowTo(long bytes) => TryGrowTo(bytes, FairShare.PriorityOf(bytes, IsUrgent));

    public bool TryGrowTo(long bytes, Priority priority)
    {
        bytes = Math.Min(bytes, pool.RequestMax);
        if (bytes > Bytes && !pool.TryTake(Tenant, bytes - Bytes, priority))
        {
            return false;
        }

        Bytes = Math.Max(Bytes, bytes);
        return true;
    }

    /// <summary>Takes the size of what is in memory now, whether or not it fits.</summary>
    public void Set(long bytes)
    {
        bytes = Math.Min(bytes, pool.RequestMax);
        if (bytes > Bytes)
        {
            pool.Take(Tenant, bytes - Bytes);
        }
        else if (bytes < Bytes)
        {
            pool.Return(Tenant, Bytes - bytes);
        }

        Bytes = bytes;
    }

    /// <summary>From now on the bytes count for another tenant.</summary>
    public void MoveTo(Tenant next)
    {
        if (next != Tenant)
        {
            long bytes = Bytes;
            Set(0);
            Tenant = next;
            Set(bytes);
        }
    }

    /// <summary>The error for a request that did not fit.</summary>
    public RegionError Reject() => pool.Reject(Tenant);

    public void Dispose() => Set(0);
}
