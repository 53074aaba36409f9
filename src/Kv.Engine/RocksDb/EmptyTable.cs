// Owns the making of a table file that holds nothing and is as long as another one: a family is made anew from what
// RocksDB recorded of its files, lengths and outer keys included, and none of that can be left out or changed.
using Kv.Engine.Files;

namespace Kv.Engine.RocksDb;

internal static unsafe class EmptyTable
{
    // A table of format 5 is read from its last bytes, which say where in the file everything else lies. So there can
    // be anything between the rest and them.
    private const int FormatVersion = 5;
    private const int FooterBytes = 53;

    /// <summary>Puts it in the place of the file, durably. Its one entry deletes <paramref name="key"/>.</summary>
    internal static void Write(string path, long length, byte[] key)
    {
        var files = new PosixFileSystem();
        string made = path + ".new";
        Make(made, key);
        byte[] table = File.ReadAllBytes(made);
        files.Delete(made);
        if (table.Length > length)
        {
            throw new EngineException($"engine table drop failed: {path} has {length} bytes, less than an empty table");
        }

        // The engine has this file open by another name, and Windows may keep a deleted name until it is closed.
        files.Rename(path, path + ".old");
        using IFile file = files.Open(path, create: true);
        file.WriteAt(0, table.AsSpan(..^FooterBytes), SyncSites.SnapshotWrite);
        file.WriteAt(length - FooterBytes, table.AsSpan(^FooterBytes..), SyncSites.SnapshotWrite);
        file.SyncData(SyncSites.SnapshotSync);
    }

    private static void Make(string path, byte[] key)
    {
        using var options = new NativeObject(Native.OptionsCreate(), &Native.OptionsDestroy);
        using var table = new NativeObject(Native.TableOptionsCreate(), &Native.TableOptionsDestroy);
        Native.TableOptionsSetFormatVersion(table.Pointer, FormatVersion);
        Native.OptionsSetBlockBasedTableFactory(options.Pointer, table.Pointer);
        Native.OptionsSetCompression(options.Pointer, (int)RocksDbCompression.None);
        using var fileOptions = new NativeObject(Native.FileOptionsCreate(), &Native.FileOptionsDestroy);
        using var writer = new NativeObject(
            Native.TableWriterCreate(fileOptions.Pointer, options.Pointer), &Native.TableWriterDestroy);
        byte* error = null;
        Native.TableWriterOpen(writer.Pointer, path, &error);
        RocksDbError.Check(error, "table drop", path);
        fixed (byte* bytes = key)
        {
            Native.TableWriterDelete(writer.Pointer, Native.OrEmpty(bytes), (nuint)key.Length, &error);
        }

        RocksDbError.Check(error, "table drop", path);
        Native.TableWriterFinish(writer.Pointer, &error);
        RocksDbError.Check(error, "table drop", path);
    }
}
