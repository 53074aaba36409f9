using Kv.Engine.Files;
using Kv.Os;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>Looks at the folder that a backup shall go to.</summary>
internal static class BackupFolder
{
    /// <summary>The manifest of an unfinished backup in it; null when there is nothing.</summary>
    /// <exception cref="RecoveryException">It holds a finished backup, or something else: nothing of that is touched.
    /// </exception>
    public static BackupManifest? FindUnfinished(string folder)
    {
        if (File.Exists(folder))
        {
            throw RecoveryException.Failure($"{folder} is a file; name a directory for the backup");
        }

        string[] names = !Directory.Exists(folder) ? [] :
        [
            .. Directory.EnumerateFileSystemEntries(folder).Select(static path => Path.GetFileName(path))
                .Where(static name => name != PosixFileSystem.LockFileName && !CommonFiles.IsSystemEntry(name))
                .Order(StringComparer.Ordinal),
        ];
        if (names.Contains(BackupFormat.ManifestName))
        {
            throw RecoveryException.Failure($"{folder} holds a finished backup already; name another directory");
        }

        bool isOurs = names.Contains(BackupFormat.UnfinishedName)
            || names is [BackupFormat.UnfinishedName + BackupFormat.PartSuffix];
        if (names.FirstOrDefault(name => !isOurs || !BackupFormat.IsName(name)) is { } foreign)
        {
            throw RecoveryException.Failure(
                $"{folder} holds {ByteText.Format(ByteText.ToBytes(foreign))}, which is not part of an unfinished "
                    + "backup; name an empty directory");
        }

        return names.Contains(BackupFormat.UnfinishedName)
            ? FinishedBackup.ReadManifest(new ReadOnlyFileSystem(), folder, BackupFormat.UnfinishedName)
            : null;
    }
}
