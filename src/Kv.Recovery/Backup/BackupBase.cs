namespace Kv.Recovery.Backup;

/// <summary>The full backup to which a differential refers.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Checksum">The checksum of its manifest, which covers the checksums of all its files.</param>
/// <param name="Path">Where it was, relative to the differential's directory. It is only a hint.</param>
internal sealed record BackupBase(Guid Id, uint Checksum, string Path)
{
    /// <summary>Where it is, if neither it nor the differential in this directory has moved alone.</summary>
    public string PathFrom(string folder) => System.IO.Path.GetFullPath(Path, RealPath.Of(folder));

    public bool Is(BackupManifest? manifest) => manifest?.Id == Id && manifest.Checksum == Checksum;
}
