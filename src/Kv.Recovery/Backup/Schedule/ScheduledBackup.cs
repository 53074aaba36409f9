using Kv.Client;
using Kv.Client.Admin;
using Kv.Engine.Files;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>Decides whether a schedule's next backup is due, and of which kind; takes it, and verifies it.</summary>
internal sealed class ScheduledBackup(
    PointDirectory directory, ScheduleState state, KvAdmin admin, Func<CancellationToken, ValueTask<IKvData>> openData,
    BackupOutput output, TimeProvider clock)
{
    /// <summary>After a differential, the cluster is left alone for this many times its duration.</summary>
    private const int PausesPerRead = 3;

    /// <summary>Null = a backup is due.</summary>
    public async Task<string?> WhyNotDueAsync(RotationOptions options, CancellationToken cancellationToken) =>
        WhyTooSoon(options) ?? await WhyNotNeededAsync(options, cancellationToken)
            ?? await WhyNotYetRestoredAsync(cancellationToken);

    public async Task<TakenBackup> TakeAsync(RotationOptions options, CancellationToken cancellationToken)
    {
        await using IKvData data = await openData(cancellationToken);
        ulong clusterId = await ClusterDescription.ReadIdAsync(data, cancellationToken);
        DateTimeOffset started = clock.GetUtcNow();
        BaseChoice? choice = options.TakesPoints && !state.IsFullDue
            ? BaseChoice.Find(directory.ReadScheduled(), clusterId, started)
            : null;
        string folder = directory.PathOf(directory.NewName(started, isDifferential: choice is not null));
        long startTimestamp = clock.GetTimestamp();
        TimeSpan readTime = default;
        BackupOptions copy = options.Copy with
        {
            Folder = folder,
            Verify = written =>
            {
                readTime = clock.GetElapsedTime(startTimestamp);
                return new BackupVerifier(output).RequireWholeAsync(written, KvRange.All, cancellationToken);
            },
        };
        TakenBackup taken;
        try
        {
            if (choice is not null)
            {
                state.IsFullDue = true;
                copy = copy.WithBase(choice.Full.Folder, choice.Earlier);
            }

            taken = await new ClusterBackup(data, admin, output, clock).TakeAsync(copy, cancellationToken);
        }
        catch (Exception e) when (choice is not null
            && e is DamagedBackupException or RecoveryException { Cause: RecoveryCause.Corrupt })
        {
            await MarkIfCorruptAsync(choice.Full.Folder, cancellationToken);
            throw;
        }

        state.IsFullDue = false;
        if (options.TakesPoints)
        {
            TimeSpan pause = choice is null ? TimeSpan.Zero : readTime * PausesPerRead;
            state.NextPoint = (started + readTime + pause).ToUnixTimeSeconds();
        }

        return taken;
    }

    /// <summary>The backup is good even if this fails.</summary>
    public async Task RecordAsync(TakenBackup backup, CancellationToken cancellationToken)
    {
        try
        {
            await ClusterBackup.RecordAsync(admin, backup.Manifest, cancellationToken);
        }
        catch (KvException e)
        {
            output.Warn($"the cluster has not recorded the backup {Path.GetFileName(backup.Folder)}: {e.Message}");
        }
    }

    private static async Task MarkIfCorruptAsync(string folder, CancellationToken cancellationToken)
    {
        var full = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        if ((await BackupCheckup.RunAsync(full, KvRange.All, new(), cancellationToken)).Damage.Count > 0)
        {
            PointDirectory.MarkCorrupt(folder);
        }
    }

    private string? WhyTooSoon(RotationOptions options)
    {
        // A longer wait comes from a wrong clock, or would leave a day without a backup.
        long waitSeconds = (state.NextPoint ?? 0) - clock.GetUtcNow().ToUnixTimeSeconds();
        if (!options.TakesPoints || waitSeconds is <= 0 or >= TimeSpan.SecondsPerDay
            || !directory.ReadScheduled().Any())
        {
            return null;
        }

        string next = TimeText.Format(DateTimeOffset.FromUnixTimeSeconds(state.NextPoint!.Value));
        return $"no backup before {next}: differentials read at most a quarter of the time";
    }

    /// <summary>The backup of a new cluster that waits for its restore would count as the newest one.</summary>
    private async Task<string?> WhyNotYetRestoredAsync(CancellationToken cancellationToken)
    {
        ulong[] backedUp =
            [.. directory.ReadScheduled().Select(static entry => entry.Manifest?.ClusterId).OfType<ulong>()];
        if (backedUp.Length == 0)
        {
            return null;
        }

        await using IKvData data = await openData(cancellationToken);
        ulong clusterId = await ClusterDescription.ReadIdAsync(data, cancellationToken);
        bool isNew = !backedUp.Contains(clusterId);
        var first = new ScanOptions { Limit = 1, KeysOnly = true };
        return isNew && !await data.Client.ScanAsync(first, cancellationToken).AnyAsync(cancellationToken)
            ? "no backup of a new cluster without keys, since the directory has those of another cluster"
            : null;
    }

    private async Task<string?> WhyNotNeededAsync(RotationOptions options, CancellationToken cancellationToken)
    {
        if (options.IfOlderThan is not { } age)
        {
            return null;
        }

        ulong recordedMs = (await admin.ClusterStatusAsync(cancellationToken)).LastBackupUnixMs;
        DateTimeOffset recorded = DateTimeOffset.UnixEpoch.AddMilliseconds(recordedMs);
        DateTimeOffset now = clock.GetUtcNow();
        return now - recorded < age && !FutureDates.IsFuture(recorded, now)
            ? $"the cluster has recorded a backup of {TimeText.Format(recorded)}"
            : null;
    }
}
