// Owns what all callers of one store share: the policy, the users' limits, and the way to the audit log. Thread-safe.
using System.Collections.Concurrent;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Store.Access;

public enum AuditOutcome
{
    Allowed,
    Denied,
    WouldDeny,
    Limited,
    Done,
    Failed,
}

/// <summary>One line of the audit log. It never holds a value or a token.</summary>
public sealed record AuditEvent(Identity Who, string Address, string Call, AuditOutcome Outcome, Need Need)
{
    public string? Detail { get; init; }
}

/// <param name="Local">This store's policy.</param>
/// <param name="Clock">For limits, and for tokens that expire.</param>
/// <param name="Audit">Must not block.</param>
/// <param name="EndTransaction">Ends a late transaction for a caller who is not told its id. Must not block.</param>
/// <param name="Shares">What the callers share.</param>
public sealed record AccessGuard(
    LocalPolicy Local, TimeProvider Clock, Action<AuditEvent> Audit, Action<KeyHeld> EndTransaction, Shares Shares)
{
    private const int LimitsMax = 10_000;

    private readonly ConcurrentDictionary<(string, ulong, ulong), UserLimits> _limits = [];

    /// <summary>For range deletes, in every access mode.</summary>
    public ILogger Log { get; init; } = NullLogger.Instance;

    /// <summary>Names the region that a transaction waits for, to a caller who cannot ask for it itself.</summary>
    public Func<KeyHeld, string?>? DescribeWait { get; init; }

    /// <summary>Null = the user has none. A changed rate begins with a full bucket.</summary>
    internal UserLimits? LimitsOf(Identity who) =>
        who.Policy.Mode != AccessMode.On || who.User is { RequestsPerSecond: 0, BytesPerSecond: 0 }
            ? null
            : _limits.GetOrAdd((who.User.Name, who.User.RequestsPerSecond, who.User.BytesPerSecond), _ =>
            {
                // Most of so many belong to earlier policies.
                if (_limits.Count >= LimitsMax)
                {
                    _limits.Clear();
                }

                return new UserLimits();
            });
}
