using System.Globalization;

namespace Kv.Recovery.Standby;

/// <summary>Where a promotion ends. Its preview and the promotion itself use the same plan.</summary>
/// <param name="Last">The last step that it applies.</param>
/// <param name="Moment">The primary's moment that it gives.</param>
/// <param name="NextMoment">That of the first step that it discards; null = there is none to choose.</param>
internal sealed record PromotionPlan(long Last, DateTimeOffset Moment, DateTimeOffset? NextMoment)
{
    /// <summary>The time of the last applied step is printed in whole seconds, and rounded up.</summary>
    private static readonly TimeSpan Rounding = TimeSpan.FromSeconds(2);

    /// <summary>A step's time as an argument of --at that includes this step.</summary>
    public static string Format(DateTimeOffset time) => time.AddTicks(TimeSpan.TicksPerMillisecond - 1).UtcDateTime
        .ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);

    /// <exception cref="RecoveryException">The standby has no state of that time.</exception>
    public static void RequirePossible(StandbyState state, DateTimeOffset? at)
    {
        if (state.Role.Phase == StandbyPhase.Cancelled)
        {
            throw RecoveryException.Failure(state.WhyNotFollowing()!);
        }

        if (state.EarliestAt is not { } earliest)
        {
            throw RecoveryException.Failure(
                "the standby's first copy is not finished, so it holds no state that the primary ever had; "
                    + (state.IsUntouched
                        ? "'kvctl standby cancel' makes it an ordinary cluster with its own keys again"
                        : "let 'kvctl standby send' finish it, or restore a backup into a new cluster"));
        }

        if (at < earliest)
        {
            throw RecoveryException.Failure(
                "the standby has already applied later changes: its earliest time is "
                    + $"{Text.TimeText.Format(earliest)}; only the delay of 'kvctl standby apply' keeps earlier ones");
        }

        if (state.IsStuck && !(state.Applied.IsConsistent() && (at ?? state.Role.At) <= earliest + Rounding))
        {
            throw RecoveryException.Failure(state.WhyHalted()!);
        }
    }

    /// <summary>Reads only headers. The plan includes a lost one, unless the time excludes it.</summary>
    /// <exception cref="RecoveryException">The standby has no state of that time.</exception>
    public static async Task<PromotionPlan> MakeAsync(
        IStandby standby, StandbyState state, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        RequirePossible(state, at);
        var due = new DueSteps(state.Applied.Number, state.Applied.Time, Next: null);
        if (!state.IsStuck && state.Role.Phase != StandbyPhase.Promoted)
        {
            due = at is null
                ? due with { Last = state.Sent.Number }
                : await new StepReader(standby, state.Role.Id).FindDueAsync(state.Applied, at, cancellationToken);
            bool isHeaderLost = due.Next is null && due.Last < state.Sent.Number;
            StandbyState now = isHeaderLost ? await StandbyState.ReadAsync(standby, cancellationToken) : state;
            if (now.Applied.Number > due.Last)
            {
                // The service has applied and deleted that step meanwhile.
                return await MakeAsync(standby, now, at, cancellationToken);
            }

            if (isHeaderLost && at > due.Time + Rounding)
            {
                due = due with { Last = due.Last + 1 };
            }
        }

        DateTimeOffset moment = due.Last == state.Sent.Number ? state.Sent.CurrentAt : due.Time;
        return new PromotionPlan(due.Last, moment > at ? at.Value : moment, due.Next?.Time);
    }

    /// <summary>Reads all steps of the plan, and changes nothing.</summary>
    /// <exception cref="RecoveryException">One cannot be applied.</exception>
    public async Task VerifyAsync(IStandby standby, StandbyState state, CancellationToken cancellationToken)
    {
        var reader = new StepReader(standby, state.Role.Id);
        while (state.Applied.Number < Last)
        {
            try
            {
                await reader.ReadAsync(state.Applied.Number + 1, Last, cancellationToken).CountAsync(cancellationToken);
                return;
            }
            catch (UnusableStepException step)
            {
                // The service may have applied and deleted the step meanwhile.
                state = await StandbyState.ReadAsync(standby, cancellationToken);
                if (state.Applied.Number < step.Number)
                {
                    throw RecoveryException.Failure(await reader.DescribeAsync(step, state.Applied, cancellationToken));
                }
            }
        }
    }
}
