using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;

namespace Kv.Recovery.Backup;

/// <summary>Turns the rows that a restore point has in a range into those of a later moment.</summary>
internal delegate IAsyncEnumerable<KvViewRow> RowReplay(IAsyncEnumerable<KvViewRow> pointRows, KvRange range);

/// <summary>A folder with a whole backup, for reading. Any thread may read a region.</summary>
internal sealed class FinishedBackup
{
    /// <summary>Some 500,000 regions.</summary>
    private const int ManifestBytesMax = 256 * 1024 * 1024;

    private readonly IFileSystem _files;

    /// <summary>Null = it is not a differential.</summary>
    private readonly FinishedBackup? _base;

    private FinishedBackup(IFileSystem files, string folder, BackupManifest manifest, FinishedBackup? fullBackup)
    {
        _files = files;
        Folder = folder;
        Manifest = manifest;
        _base = fullBackup;
    }

    public string Folder { get; }

    public BackupManifest Manifest { get; }

    public bool IsDifferential => _base is not null;

    /// <summary>Changes nothing, unless this stands for an archived step.</summary>
    public RowReplay Replay { get; private init; } = static (rows, _) => rows;

    /// <exception cref="RecoveryException">
    /// There is no backup, an unfinished one, or one of a newer format (<see cref="RecoveryCause.Failure"/>); or its
    /// manifest is damaged (<see cref="RecoveryCause.Corrupt"/>).
    /// </exception>
    public static FinishedBackup Open(IFileSystem files, string folder)
    {
        if (!files.FileExists(Path.Combine(folder, BackupFormat.ManifestName)))
        {
            FileFailures.RequireAccess(Path.Combine(folder, BackupFormat.ManifestName));
            throw RecoveryException.Failure(
                !files.DirectoryExists(folder) ? $"{folder} is not a directory"
                    : files.FileExists(Path.Combine(folder, BackupFormat.UnfinishedName))
                        ? $"{folder} holds an unfinished backup: 'kvctl backup {folder}' completes it"
                        : $"{folder} holds no {BackupFormat.ManifestName}: the directory is not a backup, or has lost "
                            + "that file; restore chooses among the backups in a directory only with --at");
        }

        BackupManifest manifest = ReadManifest(files, folder, BackupFormat.ManifestName);
        if (FindGap(manifest.Regions, manifest.Range ?? KvRange.All) is { } gap)
        {
            throw RecoveryException.Corrupt($"{folder} is corrupt: {BackupFormat.ManifestName}: {gap}");
        }

        return new FinishedBackup(files, folder, manifest, OpenBase(files, folder, manifest.Base));
    }

    /// <summary>A backup whose files are written, and whose manifest is not yet.</summary>
    public static FinishedBackup BeforeItsManifest(
        IFileSystem files, string folder, BackupManifest manifest, FinishedBackup? fullBackup) =>
        new(files, folder, manifest, fullBackup);

    /// <exception cref="RecoveryException">It is damaged, or of a newer format.</exception>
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
            throw RecoveryException.Failure($"{folder} cannot be read: {name}: {e.Message}", e);
        }
        catch (StorageException e) when (e.Error.Split(' ')[0] is "EACCES" or "EPERM")
        {
            throw RecoveryException.Failure($"this user has no permission to read {e.Path}", e);
        }
        catch (Exception e) when (e is FormatException or StorageException)
        {
            throw RecoveryException.Corrupt($"{folder} is corrupt: {name}: {e.Message}", e);
        }
    }

    /// <summary>A later moment, which has the files of this restore point.</summary>
    public FinishedBackup WithSteps(BackupManifest manifest, RowReplay replay) =>
        new(_files, Folder, manifest, _base) { Replay = replay };

    /// <summary>With the numbers of all its rows, which the manifest of a restore point has already.</summary>
    public FinishedBackup Counted(BackupContents contents) =>
        Manifest.ReplayedPoint is null ? this : WithSteps(Manifest with { Replayed = contents }, Replay);

    /// <summary>The rows in the file of a region; see <see cref="RegionFileReader"/>.</summary>
    public IEnumerable<IReadOnlyList<KvViewRow>> ReadBlocks(BackupRegion region) =>
        RegionFileReader.ReadBlocks(_files, Folder, Manifest.ReplayedPoint ?? Manifest.Id, region);

    public IEnumerable<BackupRegion> RegionsIn(KvRange range) =>
        Manifest.Regions.Where(region => region.Range.And(range) is not null);

    /// <summary>The rows that the cluster held in the range, in key order. Expired ones are among them.</summary>
    /// <exception cref="DamagedBackupException">On the way: a file of it or of its base is corrupt.</exception>
    public IAsyncEnumerable<KvViewRow> ReadRangeAsync(KvRange range) => Replay(ReadPointAsync(range), range);

    /// <summary>The same before <see cref="Replay"/>.</summary>
    public IAsyncEnumerable<KvViewRow> ReadPointAsync(KvRange range)
    {
        IAsyncEnumerable<KvViewRow> own = ReadFiles(range).ToAsyncEnumerable();
        return _base is null ? own : RowDiff.OverlayAsync(_base.ReadAsBaseAsync(range), own);
    }

    /// <inheritdoc cref="ReadFilesAsBase"/>
    public IAsyncEnumerable<KvViewRow> ReadAsBaseAsync(KvRange range) => ReadFilesAsBase(range).ToAsyncEnumerable();

    /// <summary>Checks that every file is there with its length and header. It reads no rows.</summary>
    /// <exception cref="DamagedBackupException">One is not.</exception>
    public void RequireFiles()
    {
        foreach (BackupRegion region in Manifest.Regions)
        {
            RegionFileReader.RequireFile(_files, Folder, Manifest.Id, region);
        }
    }

    private static FinishedBackup? OpenBase(IFileSystem files, string folder, BackupBase? wanted)
    {
        if (wanted is null)
        {
            return null;
        }

        string found = BackupCatalog.FindBase(files, folder, wanted) ?? throw RecoveryException.Failure(
            $"{folder} is a differential backup, and its base is missing: the full backup {wanted.Id} was at "
                + $"{wanted.PathFrom(folder)}, and no directory there or beside this one "
                + "holds its manifest; put the base beside this directory");
        return Open(files, found);
    }

    private IEnumerable<KvViewRow> ReadFiles(KvRange range)
    {
        foreach (KvViewRow row in RegionsIn(range).SelectMany(ReadBlocks).SelectMany(static block => block))
        {
            if (range.Contains(row.Key))
            {
                yield return row;
            }
            else if (row.Key.Span.SequenceCompareTo(range.Start.Span) > 0)
            {
                yield break;
            }
        }
    }

    /// <summary>Its errors name the directory too: the differential has files of the same names.</summary>
    private IEnumerable<KvViewRow> ReadFilesAsBase(KvRange range)
    {
        using IEnumerator<KvViewRow> rows = ReadFiles(range).GetEnumerator();
        while (true)
        {
            try
            {
                if (!rows.MoveNext())
                {
                    yield break;
                }
            }
            catch (DamagedBackupException e)
            {
                throw new DamagedBackupException(Path.Combine(Folder, e.File), e.Reason);
            }

            yield return rows.Current;
        }
    }

    /// <summary>What is wrong with regions that should cover every key of the range once; null = nothing.</summary>
    private static string? FindGap(IReadOnlyList<BackupRegion> regions, KvRange range)
    {
        byte[] next = range.Start.Memory.ToArray();
        for (int i = 0; i < regions.Count; i++)
        {
            BackupRegion region = regions[i];
            bool isLast = i == regions.Count - 1;
            bool endsRight = isLast
                ? region.End.AsSpan().SequenceEqual(range.End.Span)
                : KeyOrder.Instance.Compare(region.Start, region.End) < 0;
            if (!region.Start.AsSpan().SequenceEqual(next) || !endsRight)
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
