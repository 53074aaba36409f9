using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>A standby's records, as they were read.</summary>
internal sealed record StandbyState(StandbyRole Role, SentSteps Sent, AppliedSteps Applied)
{
    /// <summary>Holds while nobody has changed the role.</summary>
    public required Condition SameRole { get; init; }

    /// <summary>Holds while no further step was begun.</summary>
    public required Condition SameApplied { get; init; }

    /// <summary>The next step was sent, and its header is missing or corrupt.</summary>
    public bool IsHeaderLost { get; init; }

    /// <summary>The next step cannot be read.</summary>
    public bool IsStuck => Applied.IsNextCorrupt || IsHeaderLost;

    /// <summary>The primary's moment up to which steps have arrived; null = the first copy is not finished.</summary>
    public DateTimeOffset? ReceivedAt => Sent.WholeAt is null ? null : Sent.CurrentAt;

    /// <summary>The primary's moment that the keys show, or are being brought to; null = they show none yet.</summary>
    public DateTimeOffset? AppliedAt =>
        !Applied.IsWhole ? null : OldestWaitingAt is null && !IsStuck ? Sent.CurrentAt : Applied.Time;

    /// <summary>The time of the first step that is not applied; null = all are.</summary>
    public DateTimeOffset? OldestWaitingAt { get; init; }

    /// <summary>The earliest time that a promotion can be given; null = the first copy is not finished.</summary>
    public DateTimeOffset? EarliestAt =>
        Sent.WholeAt is { } whole && Applied.Time > whole ? Applied.Time : Sent.WholeAt;

    /// <summary>The cluster still has the keys that it had as an ordinary cluster.</summary>
    public bool IsUntouched => Role.MayCancel && Applied is { Number: 0, IsNextBegun: false };

    /// <summary>Why the primary may send a row that the standby rejects; null = it cannot.</summary>
    public string? LimitsProblem { get; init; }

    public static RecoveryException NoStandby() => RecoveryException.Invalid(
        "the cluster of --seeds is no standby: it was promoted, or never was one. --seeds names the standby, and only "
            + "'kvctl standby init' makes one");

    /// <summary>Null = the cluster is no standby.</summary>
    /// <exception cref="RecoveryException">Another version of kvctl has written the records.</exception>
    public static async Task<StandbyState?> FindAsync(IStandby standby, CancellationToken cancellationToken)
    {
        byte[]? roleValue = await standby.GetAsync(StandbyKeys.Role, cancellationToken);
        if (StandbyRecords.Parse<StandbyRole>(StandbyKeys.Role, roleValue) is not { } role)
        {
            return null;
        }

        if (role.Format != StandbyRole.CurrentFormat)
        {
            throw RecoveryException.Failure(
                $"the standby has format {role.Format}, and this kvctl knows {StandbyRole.CurrentFormat}; use the "
                    + "version that made it a standby, or a newer one");
        }

        // In this order, what is applied is never ahead of what is sent.
        byte[]? applied = await standby.GetAsync(StandbyKeys.Applied, cancellationToken);
        SentSteps? sent = await StandbyRecords.ReadAsync<SentSteps>(standby, StandbyKeys.Sent, cancellationToken);
        if (sent is null && await standby.GetAsync(StandbyKeys.Role, cancellationToken) is null)
        {
            // A promotion has deleted the records meanwhile.
            return null;
        }

        AppliedSteps steps = StandbyRecords.Parse<AppliedSteps>(StandbyKeys.Applied, applied) ?? new();
        StepHeader? waiting =
            await StandbyRecords.FindHeaderAsync(standby, role.Id, steps.Number + 1, cancellationToken);

        // Apply deletes a step only after it has noted it as applied.
        bool isHeaderLost = waiting is null && sent?.Number > steps.Number
            && role.Phase is StandbyPhase.Following or StandbyPhase.Promoting
            && (await standby.GetAsync(StandbyKeys.Applied, cancellationToken)).AsSpan().SequenceEqual(applied);
        return new StandbyState(role, sent ?? new SentSteps(), steps)
        {
            IsHeaderLost = isHeaderLost,
            LimitsProblem = standby.Limits.WhyBelow(sent?.PrimaryLimits),
            OldestWaitingAt = waiting?.Time,
            SameRole = new Condition(StandbyKeys.Role, roleValue),
            SameApplied = new Condition(StandbyKeys.Applied, applied),
        };
    }

    /// <exception cref="RecoveryException">The cluster is no standby.</exception>
    public static async Task<StandbyState> ReadAsync(IStandby standby, CancellationToken cancellationToken) =>
        await FindAsync(standby, cancellationToken) ?? throw NoStandby();

    /// <summary>The command that is running, or was interrupted; null = there is none.</summary>
    public string? WhyNotFollowing() => Role switch
    {
        { Phase: StandbyPhase.Following } => null,
        { Phase: StandbyPhase.Cancelled } => "the standby's init is being undone; 'kvctl standby cancel' finishes that",
        { Phase: StandbyPhase.Promoting, Switchover: not null } =>
            "a switchover has begun, so both sites may be read-only; if it was interrupted, 'kvctl standby promote "
                + "--primary' finishes it, and 'kvctl standby cancel --primary' undoes it",
        _ => "the standby is being promoted; 'kvctl standby promote' finishes that",
    };

    /// <summary>Why the standby cannot follow any further; null = it can.</summary>
    public string? WhyHalted() => IsStuck
        ? $"the standby's step {Applied.Number + 1} is missing or corrupt; {Applied.DescribeWaysOut()}"
        : Sent.Halted;

    /// <summary>Null = the primary has not given its writes to a third cluster.</summary>
    public string? WhyLeftBehind() => Sent.Successor == 0
        ? null
        : $"the primary has given its writes to cluster {new Base.ClusterId(Sent.Successor)}, whose changes this "
            + "standby lacks; 'kvctl standby init --replace --discard-newer' permanently discards this copy, and "
            + "follows that cluster";

    public StandbyProgress ToProgress() => new()
    {
        Id = Role.Id,
        ReceivedUnixMs = (ulong)(ReceivedAt?.ToUnixTimeMilliseconds() ?? 0),
        // The first step after an idle time is late only from its own time on.
        AppliedUnixMs = Applied.IsWhole ? (ulong)(OldestWaitingAt ?? AppliedAt)!.Value.ToUnixTimeMilliseconds() : 0,
        DelayMs = (ulong)Applied.Delay.TotalMilliseconds,
        Problem = WhyNotFollowing() ?? WhyHalted() ?? WhyLeftBehind() ?? Applied.Obstacle ?? LimitsProblem ?? "",
    };

    /// <summary>Tells monitoring the state at once. A failure is only logged, since the lag then raises the alert.
    /// </summary>
    public static async Task ReportAsync(IStandby standby, StandbyOptions options, CancellationToken cancellationToken)
    {
        try
        {
            if (await FindAsync(standby, cancellationToken) is { } state)
            {
                await standby.RecordAsync(new() { Progress = state.ToProgress() }, cancellationToken);
            }
        }
        catch (KvException cause)
        {
            options.Log($"the progress is not recorded, so monitoring shows a growing lag: {cause.Message}");
        }
    }
}
