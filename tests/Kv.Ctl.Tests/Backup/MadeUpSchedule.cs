using System.Text;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Tests.Backup;

/// <summary>A real directory of backups, each of which holds a number that rises from backup to backup.</summary>
internal sealed class MadeUpSchedule : IDisposable
{
    private static readonly byte[] Key = "number"u8.ToArray();

    private readonly PosixFileSystem _files = new();
    private ulong _number;

    public MadeUpSchedule() =>
        Directory = new PointDirectory(_files, System.IO.Directory.CreateTempSubdirectory("kvctl-points-").FullName);

    public PointDirectory Directory { get; }

    /// <summary>How far the regions' time is ahead of the clock that takes the backups.</summary>
    public TimeSpan RegionLead { get; set; }

    /// <summary>The number in a backup; it throws if the backup cannot be restored.</summary>
    public async Task<ulong> RestoreAsync(string name)
    {
        var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), Directory.PathOf(name));
        KvViewRow row = await backup.ReadRangeAsync(KvRange.All).FirstAsync();
        return ulong.Parse(row.Value!.Value.Span);
    }

    /// <summary>Returns the backup's name and number.</summary>
    public (string Name, ulong Number) Take(
        ulong clusterId, DateTimeOffset now, bool mayBeDifferential = true, bool finishes = true, string? name = null)
    {
        CatalogEntry? full =
            mayBeDifferential ? BaseChoice.Find(Directory.ReadScheduled(), clusterId, now)?.Full : null;
        name ??= Directory.NewName(now, isDifferential: full is not null);
        BackupManifest manifest = ClusterDescription.Empty() with
        {
            ClusterId = clusterId,
            Time = now,
            Base = full is null
                ? null
                : new BackupBase(full.Manifest!.Id, full.Manifest.Checksum, $"../{Path.GetFileName(full.Folder)}"),
        };
        using var writer = BackupWriter.Begin(_files, Directory.PathOf(name), manifest);
        using RegionFileWriter file = writer.Open(
            new BackupRegion { Number = 0, Start = [], End = [], Revision = ++_number, Time = now + RegionLead });
        file.Add(new KvViewRow { Key = Key, Value = Encoding.ASCII.GetBytes($"{_number}") });
        if (full is null)
        {
            file.Add(new KvViewRow { Key = "the rest"u8.ToArray(), Value = new byte[1_000] });
        }

        if (finishes)
        {
            writer.Finish(manifest with { Regions = [file.Finish()] });
        }

        return (name, _number);
    }

    public string Names() => string.Join(' ', Directory.ReadPoints().Select(static point => point.Name));

    public void Dispose() => System.IO.Directory.Delete(Directory.Folder, recursive: true);
}
