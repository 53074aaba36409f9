// Owns what one user has used of their limits on this store. Each rate allows a burst of one second. Thread-safe.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Access;

internal sealed class UserLimits
{
    private const long SecondNs = 1_000_000_000;

    /// <summary>Retries cost the store too.</summary>
    private const long RetryMsMin = 100;

    private readonly Lock _lock = new();

    // The time at which each bucket is full again.
    private long _requests;
    private long _renewals;
    private long _bytes;

    /// <summary>Charges a request, or names the limit that it exceeds.</summary>
    public RegionError? Take(AccessUser user, Request request, Instant now)
    {
        int size = request.CalculateSize();
        bool isRenewal = MessageCost.IsRenewal(request);
        lock (_lock)
        {
            ref long requests = ref isRenewal ? ref _renewals : ref _requests;
            long emptyAt = now.Nanoseconds + SecondNs;
            if (user.RequestsPerSecond > 0 && requests >= emptyAt)
            {
                return Exceeded(user, $"{user.RequestsPerSecond} requests per second", requests - emptyAt);
            }

            if (user.BytesPerSecond > 0 && _bytes >= emptyAt && !isRenewal)
            {
                return Exceeded(user, $"{user.BytesPerSecond} bytes per second", _bytes - emptyAt);
            }

            Add(ref requests, 1, user.RequestsPerSecond, now);
            Add(ref _bytes, isRenewal ? 0 : size, user.BytesPerSecond, now);
            return null;
        }
    }

    /// <summary>A response's size is known too late, so the next requests wait for it.</summary>
    public void Charge(AccessUser user, long bytes, Instant now)
    {
        lock (_lock)
        {
            Add(ref _bytes, bytes, user.BytesPerSecond, now);
        }
    }

    /// <summary>Null = the user may have so many watches.</summary>
    public static RegionError? CheckWatches(AccessUser user, long count) =>
        user.Watches > 0 && count > user.Watches ? Exceeded(user, $"{user.Watches} watches", SecondNs) : null;

    private static void Add(ref long fullAt, long amount, ulong perSecond, Instant now) =>
        fullAt = perSecond == 0 ? 0 : Math.Max(fullAt, now.Nanoseconds) + (long)((double)amount * SecondNs / perSecond);

    private static RegionError Exceeded(AccessUser user, string limit, long waitNs)
    {
        uint waitMs = (uint)Math.Clamp((waitNs / 1_000_000) + 1, RetryMsMin, int.MaxValue);
        return new RegionError
        {
            Message = $"user {user.Name} has reached the limit of {limit} on this store; retry in {waitMs} ms",
            ServerIsBusy = new ServerIsBusy { Reason = limit, RetryAfterMs = waitMs, UserLimit = true },
        };
    }
}
