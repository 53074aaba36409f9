// Owns the calls that the engine's background threads make on one column family.
using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal static unsafe class FamilyCalls
{
    /// <summary>Returns a property of RocksDB, or "0" if it has none of that name.</summary>
    public static string Property(this DatabaseHandle.Use use, ColumnFamily family, string name)
    {
        byte* value = Native.PropertyValue(use.Pointer, use.Family(family), name);
        if (value is null)
        {
            return "0";
        }

        string text = Marshal.PtrToStringUTF8((nint)value) ?? "0";
        Native.Free(value);
        return text;
    }

    /// <summary>A numeric property of a family.</summary>
    public static long Number(this DatabaseHandle.Use use, string name, ColumnFamily family = ColumnFamily.Data) =>
        long.Parse(use.Property(family, name), CultureInfo.InvariantCulture);

    public static void Flush(this DatabaseHandle.Use use) =>
        DamageLog.Check(use.Database, use.TryFlush(), "flush", use.Database.Folder);

    /// <summary>Flushes all families at one moment (Cut law). Returns RocksDB's error, or null.</summary>
    public static byte* TryFlush(this DatabaseHandle.Use use)
    {
        const int Count = 3;
        nint* families = stackalloc nint[Count]
        {
            use.Family(ColumnFamily.Data), use.Family(ColumnFamily.Aux), use.Family(ColumnFamily.Meta),
        };
        byte* error = null;
        Native.FlushFamilies(use.Pointer, use.Database.Options.Flush.Pointer, families, Count, &error);
        return error;
    }

    /// <summary>Changes options of an open family. A switch takes 0 or 1.</summary>
    public static void SetOptions(
        this DatabaseHandle.Use use, ColumnFamily family, params (string Name, IConvertible Value)[] options)
    {
        nint[] texts =
        [
            .. options.Select(static option => option.Name)
                .Concat(options.Select(static option => option.Value.ToString(CultureInfo.InvariantCulture)))
                .Select(Marshal.StringToCoTaskMemUTF8),
        ];
        byte* error = null;
        fixed (nint* names = texts)
        {
            Native.SetFamilyOptions(
                use.Pointer, use.Family(family), options.Length, (byte**)names, (byte**)names + options.Length, &error);
        }

        Array.ForEach(texts, Marshal.FreeCoTaskMem);
        RocksDbError.Check(error, "option change", use.Database.Folder);
    }
}
