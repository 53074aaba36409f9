// Owns the access policy in the heartbeats between stores, and the verdict whether this store's copy can be relied on
// (Access law). Used inside the raft loop.
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Access;

internal sealed class PolicyGossip(LocalPolicy local, long staleMsMax)
{
    private const int ResendMs = 300;
    private const int BehindMsMax = 1_000;

    /// <summary>After so long without news the store counts as cut off, and keeps its last policy.</summary>
    private const int CutOffMs = 3_000;

    private static readonly PolicyNews Nothing = new();

    private readonly Dictionary<StoreId, (ulong Version, Instant Due)> _sends = [];
    private (ulong Version, Instant First, Instant Last) _newer;
    private Instant? _started;
    private Instant _placementHeard;
    private bool _hasChecked;

    /// <summary>The placement store sends a new policy at once, and the others if that has not helped.</summary>
    public PolicyNews? NewsFor(StoreId to, bool isHeard, bool runsPlacement, Instant now)
    {
        AccessPolicy policy = local.Current.Message;
        if (policy.Version == 0 && !local.IsExposed)
        {
            return null;
        }

        var news = new PolicyNews
        {
            Version = policy.Version,
            Confirmed = local.Confirmed,
            IsExposed = local.IsExposed,
            NeedsAccessControl = local.NeedsAccessControl,
        };
        if (isHeard && local.NewsOf(to.Value).Version < policy.Version)
        {
            (ulong version, Instant due) = _sends.GetValueOrDefault(to);
            due = version == policy.Version ? due : now.PlusMs(runsPlacement ? 0 : ResendMs);
            news.Policy = now >= due ? policy : null;
            _sends[to] = (policy.Version, now >= due ? now.PlusMs(ResendMs) : due);
        }

        return news;
    }

    public void OnNews(StoreId from, PolicyNews? news, bool runsPlacement, Instant now)
    {
        local.Others[from.Value] = news ??= Nothing;
        if (news.Policy is { } policy)
        {
            local.Offer(policy);
        }

        if (news.Version > local.Current.Version)
        {
            _newer = IsBehind(now) ? _newer with { Last = now } : (news.Version, now, now);
        }

        Judge(mayBeCurrent: true, runsPlacement, now);
    }

    /// <summary>At each tick, and with news. A store may be current if it has heard another, or is alone.</summary>
    public void Judge(bool mayBeCurrent, bool hearsPlacement, Instant now)
    {
        _placementHeard = hearsPlacement || _started is null ? now : _placementHeard;
        _started ??= now;
        _hasChecked |= !IsBehind(now) && (mayBeCurrent || now.MsSince(_started.Value) >= CutOffMs);
        local.WhyUnsure = !_hasChecked ? LocalPolicy.Starting
            : IsBehind(now) && now.MsSince(_newer.First) >= BehindMsMax ? "the store's access policy is out of date"
            : local.Current is not { Mode: AccessMode.On } policy ? null
            : policy.Version == 0 ? "the store has lost its access policy, and waits for that of the cluster"
            : staleMsMax > 0 && now.MsSince(_placementHeard) > staleMsMax
                ? "the store has not heard placement for longer than access.staleMaxMs"
            : null;
    }

    private bool IsBehind(Instant now) => _newer.Version > local.Current.Version && now.MsSince(_newer.Last) < CutOffMs;
}
