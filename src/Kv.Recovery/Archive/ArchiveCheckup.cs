using Kv.Client;
using Kv.Recovery.Backup;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Archive;

/// <summary>Reads every file of an archive's steps, and the restore points that they are replayed from.</summary>
internal static class ArchiveCheckup
{
    /// <summary>Returns an entry for each file that is missing or corrupt.</summary>
    public static async Task<IReadOnlyList<DamagedBackupException>> RunAsync(
        ArchiveDirectory directory, StepArchive archive, CancellationToken cancellationToken)
    {
        List<DamagedBackupException> damage = [.. archive.Faults];
        if (damage.Count == 0 && archive.Chains.LastOrDefault() is not { Bases.Count: > 0 })
        {
            damage.Add(new DamagedBackupException(
                directory.Folder, "no restore point leads to the newest steps; a running service takes one"));
        }

        foreach (StepFile file in archive.Chains.SelectMany(static chain => chain.Files))
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                file.Verify();
            }
            catch (DamagedBackupException fault)
            {
                damage.Add(fault);
            }
        }

        foreach (StepBase point in archive.Spans.SelectMany(static span => span.Bases))
        {
            CheckupResult checkup = await BackupCheckup.RunAsync(
                FinishedBackup.Open(directory.Reading, point.Folder), KvRange.All, new TransferCounters(),
                cancellationToken);
            damage.AddRange(checkup.Damage.Select(
                fault => new DamagedBackupException(Path.Combine(point.Folder, fault.File), fault.Reason)));
        }

        return [.. damage.DistinctBy(static fault => fault.File, StringComparer.Ordinal)];
    }
}
