using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

/// <summary>What only tests ask of a RocksDB engine.</summary>
internal static unsafe class RocksDbInspection
{
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_folder")]
    public static extern ref string Folder(this RocksDbEngine engine);

    /// <summary>Makes RocksDB's own copy, with which the simulator's copies of a disk are compared.</summary>
    public static void Checkpoint(this RocksDbEngine engine, string folder)
    {
        var create = (delegate* unmanaged<nint, byte*, ulong, byte**, void>)NativeLibrary.GetExport(
            NativeLibrary.Load(RocksDbLibrary.LoadedName!), "rocksdb_checkpoint_create");
        using DatabaseHandle.Use use = EnterWritable(engine);
        byte* error = null;
        nint checkpoint = Native.CheckpointObjectCreate(use.Pointer, &error);
        RocksDbError.Check(error, "checkpoint", folder);
        fixed (byte* path = Encoding.UTF8.GetBytes(Path.GetFullPath(folder) + '\0'))
        {
            create(checkpoint, path, 0, &error);
        }

        Native.CheckpointObjectDestroy(checkpoint);
        RocksDbError.Check(error, "checkpoint", folder);
    }

    public static string Statistics(this RocksDbEngine engine) => string.Join('\n', (string[])
    [
        $"directory: {engine.Folder()}",
        $"library: {RocksDbLibrary.LoadedName}",
        $"failure: {Failure(engine) ?? "none"}",
        .. engine.DamagedTables.Select(table => $"corrupt table: {table.Family} {table.File}: {table.Reason}"),
        .. Enum.GetValues<ColumnFamily>().Select(
            family => $"{family} memory table bytes: {engine.Property(family, "rocksdb.size-all-mem-tables")}"),
    ]);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_failure")]
    private static extern ref string? Failure(RocksDbEngine engine);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern DatabaseHandle.Use EnterWritable(RocksDbEngine engine);
}
