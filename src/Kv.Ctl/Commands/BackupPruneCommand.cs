using System.CommandLine;
using Kv.Base;
using Kv.Ctl.Backup;
using Kv.Ctl.Backup.Schedule;
using Kv.Ctl.Output;
using Kv.Engine.Files;

namespace Kv.Ctl.Commands;

/// <summary>Applies the rules of retention without a new backup, or says what they would do.</summary>
internal sealed class BackupPruneCommand
{
    private readonly Argument<string> _folder =
        BackupCommands.Folder("The directory whose subdirectories are the backups.");

    private readonly Option<int?> _keep = BackupRotateOptions.KeepOption("(default: as in the last scheduled run)");

    private readonly Option<ulong?> _removeCluster = PointOptions.Cluster(
        "--remove-cluster", "Also removes every scheduled backup of this earlier cluster. Needs --yes.");

    private readonly Option<bool> _yes = new("--yes", "-y") { Description = "Confirms --remove-cluster." };

    private readonly Option<bool> _dryRun =
        CommandArguments.DryRun("Says why each backup would stay or be removed, and removes nothing.");

    public static Command Build(CommandRunner runner)
    {
        var prune = new BackupPruneCommand();
        var command = new Command(
            "prune", "Removes older scheduled backups, also in restic's repository if RESTIC_REPOSITORY is set.")
        {
            prune._folder, prune._keep, prune._removeCluster, prune._yes, prune._dryRun,
        };
        runner.Attach(command, prune.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(CommandContext context, CancellationToken cancellationToken)
    {
        string folder = context.Parsed.GetRequiredValue(_folder);
        bool isDryRun = context.Parsed.GetValue(_dryRun);
        ulong? removedCluster = context.Parsed.GetValue(_removeCluster);
        if (!Directory.Exists(folder))
        {
            throw CtlException.Failure($"{folder} is not a directory");
        }

        if (removedCluster is not null && !isDryRun && !context.Parsed.GetValue(_yes))
        {
            throw CtlException.Usage("--remove-cluster removes all its backups: check with --dry-run, then add --yes");
        }

        TimeProvider clock = TimeProvider.System;
        var state = new ScheduleState(folder);
        using IDisposable? held =
            isDryRun ? null : await state.LockAsync(context.Environment.Error, clock, cancellationToken);
        int keep = KeepOf(context, state);
        var directory = new PointDirectory(new BackupFileSystem(new PosixFileSystem()), folder);
        IReadOnlyList<StoredPoint> points = directory.ReadPoints();
        Func<string, string?> variable = context.Environment.Variable;
        Bucket? bucket = Restic.IsConfigured(variable) ? new Bucket(new Restic(variable)) : null;
        IReadOnlyList<BucketSnapshot> snapshots = bucket is null ? [] : await bucket.ReadAsync(cancellationToken);
        StoredPoint[] uploaded = [.. snapshots.Select(static snapshot => snapshot.ToStoredPoint())];
        StoredPoint[] all = [.. points, .. uploaded];

        DateTimeOffset now = clock.GetUtcNow();
        if (Retention.DescribeFutureDates(all, now) is { } future)
        {
            context.Warn(future);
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
            await bucket.PruneAsync(cancellationToken);
        }

        context.Print(RetentionReports.Of(local, remote.Zip(snapshots), isDone: !isDryRun));
        return ExitCode.Success;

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
            throw CtlException.Failure($"there is no backup of cluster {new ClusterId(id)}");
        }

        if (currentCluster is null || currentCluster == id)
        {
            throw CtlException.Failure(
                $"cluster {new ClusterId(id)} has the newest backup, so nothing was removed; back up its successor "
                    + "first");
        }
    }

    private int KeepOf(CommandContext context, ScheduleState state)
    {
        if ((context.Parsed.GetValue(_keep) ?? state.Keep) is { } keep)
        {
            return keep;
        }

        const string Unknown = "no scheduled run has noted how many backups to keep here";
        if (!context.Parsed.GetValue(_dryRun))
        {
            throw CtlException.Usage($"{Unknown}; give --keep");
        }

        context.Warn($"{Unknown}; this shows --keep {BackupRotateOptions.KeepPreset}");
        return BackupRotateOptions.KeepPreset;
    }
}
