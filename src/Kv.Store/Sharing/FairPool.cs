// Owns how much of one resource is in use, by all tenants and by each (Share law). Nothing waits here: a request that
// does not fit is rejected, and its caller retries. Thread-safe.
//
// Invariant: Used is the sum of what the tenants use.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Sharing;

/// <param name="resource">What it counts.</param>
/// <param name="limit">What one tenant may use while it is alone.</param>
/// <param name="limitName">Names the limit in a rejection.</param>
/// <param name="clock">For claims.</param>
public sealed class FairPool(Resource resource, long limit, string limitName, TimeProvider clock)
{
    /// <summary>Covers the back-off of a client.</summary>
    private const int ClaimMs = 2_500;

    /// <summary>A tenant that uses less than this part of the limit is short of the resource, not greedy.</summary>
    private const int LightParts = 8;

    private long _used;
    private long _rejectedCount;

    /// <summary>
    /// The need of a light tenant that was rejected. Others leave room for it, so that its retry fits.
    /// </summary>
    private volatile Claim? _claim;

    public Resource Resource => resource;

    public long Limit => limit;

    public long Used => Volatile.Read(ref _used);

    public long RejectedCount => Volatile.Read(ref _rejectedCount);

    /// <summary>The most that one request counts, so that every request within the limits fits eventually.</summary>
    public long RequestMax => limit / 2;

    public uint RetryAfterMs { get; init; } = 100;

    /// <summary>Called when a light tenant does not fit. It must not block.</summary>
    public Action<Tenant>? OnShortage { get; set; }

    public bool TryTake(Tenant tenant, long amount, Priority priority = Priority.Normal)
    {
        long all = Interlocked.Add(ref _used, amount);
        long own = tenant.Add(resource, amount);
        if (Fits(tenant, own, all, priority))
        {
            return true;
        }

        Return(tenant, amount);
        if (priority != Priority.Partial && own - amount <= limit / LightParts)
        {
            NoteShortage(tenant, own);
        }

        return false;
    }

    /// <summary>Whether the tenant is within its share.</summary>
    public bool Allows(Tenant tenant, Priority priority) =>
        FairShare.Allows(tenant.Used(resource), Used, FairShare.LimitFor(priority, limit));

    /// <summary>Counts what is in use already, whether or not it fits.</summary>
    public void Take(Tenant tenant, long amount)
    {
        Interlocked.Add(ref _used, amount);
        tenant.Add(resource, amount);
    }

    public void Return(Tenant tenant, long amount)
    {
        long all = Interlocked.Add(ref _used, -amount);
        long left = tenant.Add(resource, -amount);
        Invariant.Require(left >= 0 && all >= 0);
    }

    /// <summary>Counts a rejection, and returns its error.</summary>
    public RegionError Reject(Tenant tenant)
    {
        Interlocked.Increment(ref _rejectedCount);
        tenant.CountRejected(resource);
        return new RegionError
        {
            Message = $"{tenant} has used up its share of {limitName} on this store; retry in {RetryAfterMs} ms",
            ServerIsBusy = new ServerIsBusy { Reason = limitName, RetryAfterMs = RetryAfterMs },
        };
    }

    private bool Fits(Tenant tenant, long own, long all, Priority priority)
    {
        if (priority == Priority.Normal && ActiveClaim() is { } claim)
        {
            if (claim.Tenant != tenant)
            {
                all += Math.Max(0, claim.Wanted - claim.Tenant.Used(resource));
            }
            else if (own <= claim.Wanted && all <= FairShare.CapacityOf(limit))
            {
                return true;
            }
        }

        return FairShare.Allows(own, all, FairShare.LimitFor(priority, limit));
    }

    private Claim? ActiveClaim()
    {
        Claim? claim = _claim;
        if (claim is not null && claim.Until <= Instant.Now(clock))
        {
            _claim = null;
            return null;
        }

        return claim;
    }

    private void NoteShortage(Tenant tenant, long wanted)
    {
        Claim? claim = ActiveClaim();
        bool replaces = claim is null || claim.Tenant.Used(resource) > tenant.Used(resource);

        // A write learns its cost step by step, so its retry can need more than it claimed.
        bool grows = claim?.Tenant == tenant && claim.Wanted < wanted;
        if ((replaces || grows) && wanted <= limit)
        {
            _claim = new Claim(tenant, wanted, Instant.Now(clock).PlusMs(ClaimMs));
        }

        OnShortage?.Invoke(tenant);
    }

    private sealed record Claim(Tenant Tenant, long Wanted, Instant Until);
}
