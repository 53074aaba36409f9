using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.RocksDb;
using Kv.Os;

namespace Kv.Server.SelfTest;

/// <summary>Writes a table outside an engine and ingests it, as a store does with a snapshot.</summary>
internal static class SnapshotCheck
{
    public static string Run(IFileSystem files, string folder)
    {
        folder = CommonFiles.FullPath(folder);
        var options = new RocksDbEngineOptions { Folder = Path.Combine(folder, "engine"), CreateIfMissing = true };
        string table = Path.Combine(folder, "table");
        using (var engine = RocksDbEngine.Open(options))
        {
            using (IEngineTableWriter writer = engine.NewTableWriter(table))
            {
                writer.DeleteRange("a"u8, "z"u8);
                writer.Put("key"u8, "value"u8);
                writer.Finish();
            }

            engine.IngestTable(ColumnFamily.Data, table);
            files.Delete(table);
        }

        using var reopened = RocksDbEngine.Open(options);
        SelfTestException.ThrowUnless(
            reopened.Get(ColumnFamily.Data, "key"u8).AsSpan().SequenceEqual("value"u8), "an ingested table is lost");
        return HardLinks.WorkIn(folder)
            ? "a table is ingested by a hard link"
            : "a table is ingested by a copy, since the file system has no hard links";
    }
}
