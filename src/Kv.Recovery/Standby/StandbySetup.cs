using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Recovery.Standby;

/// <summary>Makes a cluster the standby of another. All checks come before the first change.</summary>
internal sealed class StandbySetup(
    IKvData standbyData, KvAdmin admin, IKvData primaryData, KvAdmin primaryAdmin, TimeProvider clock)
{
    /// <summary>What a standby's own records need: the longest of their keys, and the largest of their writes.
    /// </summary>
    private const int OwnKeyBytes = 82;
    private const int OwnMutationCount = 7;

    private static readonly KvViewOptions WithoutPause = new() { PerRegion = true };

    private readonly ClusterStandby _standby = new(standbyData, admin, clock);

    /// <summary>The cluster may hold data, or follow another primary.</summary>
    public bool Replaces { get; init; }

    /// <summary>The cluster may have taken the primary's place.</summary>
    public bool DiscardsNewer { get; init; }

    /// <summary>The cluster may lack access control, also if its primary has it.</summary>
    public bool AllowsOpen { get; init; }

    public long SequenceAdvance { get; init; }

    /// <summary>Changes nothing.</summary>
    /// <exception cref="RecoveryException">The cluster cannot follow the primary.</exception>
    public async Task<InitPlan> CheckAsync(CancellationToken cancellationToken)
    {
        // The primary has to permit the watch that send needs.
        await new ClusterPrimary(primaryData.Client).WatchAsync(from: null, cancellationToken)
            .FirstAsync(cancellationToken);
        (KvCursor primary, KvViewRow? primaryRow) = await LookAtAsync(primaryData, cancellationToken);
        await RequireFitAsync(primary.ClusterId, cancellationToken);
        StandbyState? state = await StandbyState.FindAsync(_standby, cancellationToken);
        var plan = new InitPlan(primary.ClusterId, state);
        if (!Replaces && state?.Role is { Phase: StandbyPhase.Following } role && role.Primary == primary.ClusterId)
        {
            return plan;
        }

        RequireNoOnlyCopy(state, primary.ClusterId);
        (KvCursor own, KvViewRow? row) = await LookAtAsync(standbyData, cancellationToken);
        ulong raised = RaisedRevisions.Choose(clock.GetUtcNow(), HighestOf(primary));
        if (row is null)
        {
            return plan with { Revision = raised };
        }

        ulong before = await InitRaise.LeaveOutAsync(standbyData.Client, LowestOf(own), cancellationToken);
        ulong other = await InitRaise.LeaveOutAsync(primaryData.Client, LowestOf(primary), cancellationToken);
        bool isNewer = RaisedRevisions.IsRaisedLater(before, other);
        RequireReplaceable(state, row, isPrimaryEmpty: primaryRow is null, isNewer);
        return plan with
        {
            Revision = raised,
            Raise = new InitRaise(before, Math.Max(raised, HighestOf(own))),
            IsNewer = isNewer,
            IsOlder = state is null && RaisedRevisions.IsRaisedLater(other, before),
        };
    }

    /// <summary>Returns the state of the standby. One that follows this primary already is left as it is.</summary>
    public async Task<StandbyState> RunAsync(CancellationToken cancellationToken)
    {
        InitPlan plan = await CheckAsync(cancellationToken);
        if (plan.Raise is { } raise)
        {
            await _standby.CommitAsync(
                [], [StandbyKeys.Row(StandbyKeys.Raise, StandbyRecords.Write(raise))], cancellationToken);
        }

        if (plan.Revision is { } revision)
        {
            await _standby.RaiseRevisionsAsync(revision, cancellationToken);
            await WriteRoleAsync(plan.Primary, plan.Before, cancellationToken);
        }

        StandbyState state = await StandbyState.ReadAsync(_standby, cancellationToken);
        await _standby.Modes.ChangeAsync(_ => ChooseModeAsync(state, cancellationToken), cancellationToken);
        await _standby.RecordAsync(new() { Progress = state.ToProgress(), Begins = true }, cancellationToken);
        return state;
    }

    private static RecoveryException ChangedMeanwhile() =>
        RecoveryException.Failure("another init or a promotion has changed the cluster meanwhile; try again");

    /// <summary>A promotion or restore raises all regions. The recovery of a lost one raises only that.</summary>
    private static ulong LowestOf(KvCursor cursor) =>
        cursor.Revisions.Within(KeyInterval.All).Min(static span => span.Revision);

    private static ulong HighestOf(KvCursor cursor) =>
        cursor.Revisions.Within(KeyInterval.All).Max(static span => span.Revision);

    /// <summary>A promotion loses nothing, and after it an init can be undone.</summary>
    private void RequireNoOnlyCopy(StandbyState? state, ulong primary)
    {
        // A promotion would make a second site writable beside the primary's successor.
        if (state?.Sent.Successor == primary)
        {
            if (!DiscardsNewer)
            {
                throw RecoveryException.Failure(state.WhyLeftBehind()!);
            }

            return;
        }

        if (state is { ReceivedAt: not null, IsStuck: false, Role.Phase: not StandbyPhase.Cancelled })
        {
            throw RecoveryException.Failure(
                $"the cluster of --seeds is a standby of cluster {new ClusterId(state.Role.Primary)} already, and may "
                    + "have the only copy of some writes; to start again, run 'kvctl standby promote --detach' first");
        }
    }

    /// <summary>The cluster's revisions, and its first value or sequence.</summary>
    private static async Task<(KvCursor Cursor, KvViewRow? First)> LookAtAsync(
        IKvData data, CancellationToken cancellationToken)
    {
        await using KvView view = await data.Client.OpenViewAsync(KvRange.All, WithoutPause, cancellationToken);
        return (view.Cursor, await view.ReadRowsAsync(cancellationToken).FirstOrDefaultAsync(cancellationToken));
    }

    private async Task<StoredMode> ChooseModeAsync(StandbyState state, CancellationToken cancellationToken) =>
        await _standby.CommitAsync([state.SameRole], [], cancellationToken)
            ? new StoredMode(WriteModeKind.Standby, state.Role.Primary)
            : throw ChangedMeanwhile();

    private async Task RequireFitAsync(ulong primary, CancellationToken cancellationToken)
    {
        ClusterStatusResponse status = await admin.ClusterStatusAsync(cancellationToken);
        if (status.ClusterId == primary)
        {
            throw RecoveryException.Failure($"--seeds and --primary are the same cluster, {new ClusterId(primary)}");
        }

        if (await primaryData.Client.ExistsAsync(StandbyKeys.Role, options: null, cancellationToken))
        {
            throw RecoveryException.Failure(
                "the cluster of --primary is a standby itself; --seeds names the standby, and --primary the cluster "
                    + "that the applications use");
        }

        ulong successor = await new ClusterPrimary(primaryData.Client).FindSuccessorAsync(cancellationToken);
        if (successor == status.ClusterId)
        {
            throw RecoveryException.Failure(
                "the cluster of --primary is read-only, and has given its writes to the cluster of --seeds; to make "
                    + "it the standby, swap the two options");
        }

        PrimaryHistory.RequireNoSuccessor(successor);
        if (WriteModes.IsDetached((await ClusterDescription.FindSiteAsync(primaryData, cancellationToken))?.Mode))
        {
            throw RecoveryException.Failure(
                "the cluster of --primary is a detached copy; --seeds names the standby, and --primary the cluster "
                    + "that the applications use. 'kvctl standby promote --primary-lost' puts the copy in charge");
        }

        if (_standby.Limits.WhyBelow(RowLimits.Of(primaryData.Client)) is { } lack)
        {
            throw RecoveryException.Failure(lack);
        }

        if (_standby.StoreLimits is { KeyBytesMax: < OwnKeyBytes } or { BatchCountMax: < OwnMutationCount })
        {
            throw RecoveryException.Failure(
                $"a standby's own records need limits.keyBytesMax={OwnKeyBytes} and limits.batchCountMax="
                    + $"{OwnMutationCount}, or more");
        }

        bool isClosed = status.PolicyVersion > 0
            && (await admin.GetPolicyAsync(new(), cancellationToken)).Policy.Mode == AccessMode.On;
        if (!isClosed && !AllowsOpen && await ClusterDescription.IsClosedAsync(primaryAdmin, cancellationToken))
        {
            throw RecoveryException.Failure(
                "the primary has access control on, and the standby has not, so anybody could read the primary's keys "
                    + "there; create its users and run 'kvctl access mode on', or add --allow-open");
        }
    }

    private void RequireReplaceable(StandbyState? state, KvViewRow row, bool isPrimaryEmpty, bool isNewer)
    {
        string holds = state is null
            ? $"holds data, such as the key {ByteText.Format(row.Key.Span)}"
            : $"is a standby of cluster {new ClusterId(state.Role.Primary)}";
        if (isPrimaryEmpty)
        {
            throw RecoveryException.Failure(
                $"the cluster of --seeds {holds}, and that of --primary is empty, so following it would delete "
                    + "everything; --seeds names the standby, and --primary the cluster that the applications use");
        }

        if (state is null && isNewer && !DiscardsNewer)
        {
            throw RecoveryException.Failure(
                "the cluster of --seeds was promoted or restored after that of --primary, so it may have the newer "
                    + "data. For the way back, --seeds names the old primary; to discard that data, add --replace "
                    + "--discard-newer --yes");
        }

        if (!Replaces)
        {
            throw RecoveryException.Failure(
                $"the cluster of --seeds {holds}; to replace all its keys with the primary's, add --replace --yes");
        }
    }

    private async Task WriteRoleAsync(ulong primary, StandbyState? before, CancellationToken cancellationToken)
    {
        StoredMode modeBefore = await _standby.Modes.FindAsync(cancellationToken) switch
        {
            { Kind: WriteModeKind.Standby } => before?.Role.ModeBefore ?? StoredMode.Writable,
            var mode => StoredMode.Of(mode),
        };
        var role = new StandbyRole(StandbyRole.CurrentFormat, Guid.NewGuid().ToString("N"), primary, SequenceAdvance)
        {
            MayCancel = before?.IsUntouched ?? true,
            ModeBefore = modeBefore,
        };
        KvViewRow[] rows =
        [
            StandbyKeys.Row(StandbyKeys.Role, StandbyRecords.Write(role)),
            StandbyKeys.Row(StandbyKeys.Applied,
                StandbyRecords.Write(new AppliedSteps { Delay = before?.Applied.Delay ?? default })),
            StandbyKeys.Row(StandbyKeys.Sent, value: null),
            StandbyKeys.Row(StandbyKeys.SendFence, value: null),
            StandbyKeys.Row(StandbyKeys.ApplyFence, value: null),
        ];
        List<Condition> conditions = [before?.SameRole ?? new Condition(StandbyKeys.Role, null)];
        if (before is { IsUntouched: true })
        {
            conditions.Add(before.SameApplied);
        }

        if (!await _standby.CommitAsync(conditions, rows, cancellationToken))
        {
            throw ChangedMeanwhile();
        }
    }
}
