using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;

namespace Kv.Ctl.Backup;

/// <summary>A folder with a whole backup, for reading. Any thread may read a region.</summary>
internal sealed class FinishedBackup
{
    /// <summary>Some 500,000 regions.</summary>
    private const int ManifestBytesMax = 256 * 1024 * 1024;

    private readonly IFileSystem _files;

    private FinishedBackup(IFileSystem files, string folder, BackupManifest manifest) =>
        (_files, Folder, Manifest) = (files, folder, manifest);

    public string Folder { get; }

    public BackupManifest Manifest { get; }

    /// <exception cref="CtlException">
    /// There is no backup, an unfinished one, or one of a newer format (<see cref="ExitCode.Failure"/>); or its
    /// manifest is damaged (<see cref="ExitCode.Damaged"/>).
    /// </exception>
    public static FinishedBackup Open(IFileSystem files, string folder)
    {
        if (!files.FileExists(Path.Combine(folder, BackupFormat.ManifestName)))
        {
            FileFailures.RequireAccess(Path.Combine(folder, BackupFormat.ManifestName));
            throw CtlException.Failure(
                !files.DirectoryExists(folder) ? $"{folder} is not a directory"
                    : files.FileExists(Path.Combine(folder, BackupFormat.UnfinishedName))
                        ? $"{folder} holds an unfinished backup: 'kvctl backup {folder}' completes it"
                        : $"{folder} holds no {BackupFormat.ManifestName}: the directory is not a backup, or has lost "
                            + "that file");
        }

        BackupManifest manifest = ReadManifest(files, folder, BackupFormat.ManifestName);
        return FindGap(manifest.Regions) is { } gap
            ? throw new CtlException(
                ExitCode.Damaged, $"{folder} is corrupt: {BackupFormat.ManifestName}: {gap}")
            : new FinishedBackup(files, folder, manifest);
    }

    /// <exception cref="CtlException">It is damaged, or of a newer format.</exception>
    public static BackupManifest ReadManifest(IFileSystem files, string folder, string name)
    {
        try
        {
            using IFile file = files.Open(Path.Combine(folder, name), create: false);
            byte[] text = file.Length <= ManifestBytesMax
                ? new byte[file.Length]
                : throw new FormatException($"it has more than {ManifestBytesMax} bytes");
            return file.ReadAt(0, text) == text.Length
                ? ManifestJson.Read(text)
                : throw new FormatException("the file shrank while it was read");
        }
        catch (NotSupportedException e)
        {
            throw CtlException.Failure($"{folder} cannot be read: {name}: {e.Message}", e);
        }
        catch (Exception e) when (e is FormatException or StorageException)
        {
            throw new CtlException(ExitCode.Damaged, $"{folder} is corrupt: {name}: {e.Message}", e);
        }
    }

    /// <summary>The rows of a region; see <see cref="RegionFileReader"/>.</summary>
    public IEnumerable<IReadOnlyList<KvViewRow>> ReadBlocks(BackupRegion region) =>
        RegionFileReader.ReadBlocks(_files, Folder, Manifest.Id, region);

    /// <summary>What is wrong with regions that should cover every key once; null = nothing.</summary>
    private static string? FindGap(IReadOnlyList<BackupRegion> regions)
    {
        byte[] next = [];
        for (int i = 0; i < regions.Count; i++)
        {
            BackupRegion region = regions[i];
            bool isLast = i == regions.Count - 1;
            if (!region.Start.AsSpan().SequenceEqual(next) || (region.End.Length == 0) != isLast
                || (!isLast && KeyOrder.Instance.Compare(region.Start, region.End) >= 0))
            {
                return $"its region {region.Number} does not begin where the one before ends";
            }

            next = region.End;
        }

        return regions.Count == 0 || regions.DistinctBy(static region => region.Number).Count() != regions.Count
            ? "its regions do not cover all keys, each with a file of its own"
            : null;
    }
}
