using System.Globalization;
using Kv.Protocol;

namespace Kv.Recovery.Backup;

/// <summary>What readers and writers of a backup agree on; described in docs/internals/backup-format.md.</summary>
internal static class BackupFormat
{
    /// <summary>Of a full backup, which earlier releases can restore, and of every file of rows.</summary>
    public const int Version = 1;

    /// <summary>Of a manifest that names a base or a range. A greater one is rejected.</summary>
    public const int PartVersion = 2;

    /// <summary>Written last: with it the backup is whole.</summary>
    public const string ManifestName = "manifest.json";

    /// <summary>The manifest of a backup that is not finished.</summary>
    public const string UnfinishedName = "unfinished.json";

    /// <summary>An empty file in a backup that a scheduled run has found to be corrupt.</summary>
    public const string CorruptName = "CORRUPT";

    /// <summary>Behind the name of a file that is being written.</summary>
    public const string PartSuffix = ".part";

    private const string FileSuffix = ".rows";

    /// <summary>
    /// A block ends with the row that reaches this. As a write to a cluster such a block is one entry of the log.
    /// </summary>
    public const int BlockBytesTarget = 56 * 1024;

    /// <summary>The longest block: one more row of the greatest size.</summary>
    public const int BlockBytesMax = BlockBytesTarget + Limits.KeyBytesCeiling + Limits.ValueBytesCeiling + 64;

    /// <summary>In front of each block: its length and its checksum.</summary>
    public const int BlockHeaderBytes = 8;

    public static ReadOnlySpan<byte> Magic => "KVBACKUP"u8;

    /// <summary>Magic, format, number of the region (4 bytes each), id of the backup (16).</summary>
    public const int FileHeaderBytes = 32;

    public static string FileName(int region) =>
        "region-" + region.ToString("D6", CultureInfo.InvariantCulture) + FileSuffix;

    /// <summary>Whether a file of this name can be part of a backup.</summary>
    public static bool IsName(string name) =>
        name is ManifestName or UnfinishedName or ManifestName + PartSuffix or UnfinishedName + PartSuffix
        || (name.EndsWith(PartSuffix, StringComparison.Ordinal) ? name[..^PartSuffix.Length] : name) is var whole
            && whole.StartsWith("region-", StringComparison.Ordinal)
            && whole.EndsWith(FileSuffix, StringComparison.Ordinal)
            && int.TryParse(
                whole["region-".Length..^FileSuffix.Length], NumberStyles.None, CultureInfo.InvariantCulture,
                out int region)
            && FileName(region) == whole;
}
