using Kv.Base;

namespace Kv.Recovery.Backup.Schedule;

internal sealed record PruningResult(
    IReadOnlyList<RetentionDecision> Local, IReadOnlyList<(RetentionDecision, BucketSnapshot)> Uploaded);

/// <summary>Applies the rules of retention to a directory and its bucket, without a new backup.</summary>
internal sealed class Pruning(
    PointDirectory directory, ScheduleState state, Bucket? bucket, BackupOutput output, TimeProvider clock)
{
    /// <param name="givenKeep">The number of backups or days to keep; null = as in the last scheduled run.</param>
    /// <param name="removedCluster">An earlier cluster whose backups are all removed; null = none.</param>
    /// <param name="isDryRun">Only decides.</param>
    /// <param name="cancellationToken">Ends the run.</param>
    public async Task<PruningResult> RunAsync(
        int? givenKeep, ulong? removedCluster, bool isDryRun, CancellationToken cancellationToken)
    {
        using IDisposable? held = isDryRun ? null : await state.LockAsync(output.Messages, clock, cancellationToken);
        int keep = KeepOf(givenKeep, isDryRun);
        IReadOnlyList<StoredPoint> points = directory.ReadPoints();
        IReadOnlyList<BucketSnapshot> snapshots = bucket is null ? [] : await bucket.ReadAsync(cancellationToken);
        StoredPoint[] uploaded = [.. snapshots.Select(static snapshot => snapshot.ToStoredPoint())];
        StoredPoint[] all = [.. points, .. uploaded];

        DateTimeOffset now = clock.GetUtcNow();
        if (Retention.DescribeFutureDates(all, now) is { } future)
        {
            output.Warn(future);
        }

        ulong? current = Retention.FindNewest(all, now)?.ClusterId;
        RequireEarlier(removedCluster, current, all);
        IReadOnlyList<RetentionDecision> local = Decide(points, state.PolicyFor(points, keep));
        IReadOnlyList<RetentionDecision> remote = Decide(uploaded, new RetentionPolicy(keep, HasPoints: true));
        if (!isDryRun)
        {
            directory.Remove(Retention.Removed(local));
        }

        if (!isDryRun && bucket is not null)
        {
            await bucket.ForgetAsync(Retention.Removed(remote), cancellationToken);
            BucketSnapshot[] steps =
                removedCluster is { } id ? await bucket.ReadStepsAsync(id, cancellationToken) : [];
            await bucket.ForgetAsync(
                steps.Where(static one => one.HasOnlyTagsOfSteps).Select(static one => one.ToStoredPoint()),
                cancellationToken);
            await bucket.PruneAsync(cancellationToken);
        }

        return new PruningResult(local, [.. remote.Zip(snapshots)]);

        IReadOnlyList<RetentionDecision> Decide(IReadOnlyList<StoredPoint> ofOnePlace, RetentionPolicy policy)
        {
            StoredPoint? newest = Retention.FindNewest(ofOnePlace.Where(point => point.ClusterId == current), now);
            return Retention.Decide(ofOnePlace, newest, policy, removedCluster);
        }
    }

    private static void RequireEarlier(ulong? removedCluster, ulong? currentCluster, StoredPoint[] all)
    {
        if (removedCluster is not { } id)
        {
            return;
        }

        if (!Array.Exists(all, point => point.ClusterId == id))
        {
            throw RecoveryException.Failure($"there is no backup of cluster {new ClusterId(id)}");
        }

        if (currentCluster is null || currentCluster == id)
        {
            throw RecoveryException.Failure(
                $"cluster {new ClusterId(id)} has the newest backup, so nothing was removed; back up its successor "
                    + "first");
        }
    }

    private int KeepOf(int? givenKeep, bool isDryRun)
    {
        if ((givenKeep ?? state.Keep) is { } keep)
        {
            return keep;
        }

        const string Unknown = "no scheduled run has noted how many backups to keep here";
        if (!isDryRun)
        {
            throw RecoveryException.Invalid($"{Unknown}; give --keep");
        }

        output.Warn($"{Unknown}; this shows --keep {RotationOptions.KeepPreset}");
        return RotationOptions.KeepPreset;
    }
}
