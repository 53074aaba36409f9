using Kv.Client;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>Runs a <see cref="BackupCheckup"/> for a user, who sees its progress.</summary>
internal sealed class BackupVerifier(BackupOutput output)
{
    public static RecoveryException Corrupt(string folder, IReadOnlyList<DamagedBackupException> damage)
    {
        string more = damage.Count > 1
            ? $"; and {QuantityText.Of(damage.Count - 1, "other file", "other files")}"
            : "";
        return RecoveryException.Corrupt($"{folder} is corrupt: {damage[0].Message}{more}");
    }

    public Task<CheckupResult> CheckAsync(FinishedBackup backup, KvRange range, CancellationToken cancellationToken)
    {
        var counters = new TransferCounters();
        return output.ShowAsync(
            "verifying", counters, () => BackupCheckup.RunAsync(backup, range, counters, cancellationToken));
    }

    /// <exception cref="RecoveryException">A file with keys of the range is corrupt.</exception>
    public async Task<CheckupResult> RequireWholeAsync(
        FinishedBackup backup, KvRange range, CancellationToken cancellationToken)
    {
        CheckupResult checkup = await CheckAsync(backup, range, cancellationToken);
        return checkup.Damage.Count == 0 ? checkup : throw Corrupt(backup.Folder, checkup.Damage);
    }
}
