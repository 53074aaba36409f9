// Owns what is read of RocksDB's manifest from outside: which file it is and how long.
using System.Globalization;
using Kv.Engine.Files;
using Kv.Os;

namespace Kv.Engine.RocksDb;

internal static class ManifestFile
{
    private const string Prefix = "MANIFEST-";

    private static readonly PosixFileSystem Files = new();

    /// <summary>The one that CURRENT names; the default value when there is none.</summary>
    public static EngineManifest Find(string folder)
    {
        string current = Path.Combine(folder, "CURRENT");
        if (!File.Exists(current))
        {
            return default;
        }

        string name = CommonFiles.ReadText(current).Trim();
        var file = new FileInfo(Path.Combine(folder, name));
        return file.Exists && name.StartsWith(Prefix, StringComparison.Ordinal) && ulong.TryParse(
            name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
                ? new EngineManifest(number, (ulong)file.Length)
                : default;
    }

    /// <summary>The same, durable on return.</summary>
    public static EngineManifest Sync(string folder, EngineManifest known)
    {
        EngineManifest now = Find(folder);
        if (now != known && now.Number > 0)
        {
            string name = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{now.Number:D6}"));
            using (IFile file = Files.Open(name, create: false))
            {
                file.SyncData(SyncSites.SnapshotSync);
            }

            Files.SyncDirectory(folder, SyncSites.SnapshotFolderSync);
        }

        return now;
    }
}
