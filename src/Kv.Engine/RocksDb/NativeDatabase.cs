// Owns the pointer of an open database, with the options it stands on. Its folder closes when the last reference is
// gone, never under a running call.
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

/// <summary>
/// What all generations of column families share (<see cref="DatabaseHandle"/>); each of them holds a reference.
/// </summary>
internal sealed class NativeDatabase : SafeHandle
{
    internal NativeDatabase(nint pointer, string folder, DatabaseOptions options)
        : base(0, ownsHandle: true)
    {
        Folder = folder;
        Options = options;
        SetHandle(pointer);
    }

    public override bool IsInvalid => handle == 0;

    internal nint Pointer => handle;

    internal string Folder { get; }

    internal DatabaseOptions Options { get; }

    internal required EngineState State { get; init; }

    /// <summary>Column families that live as long as the database: those of its last generation.</summary>
    internal nint[] Families { get; set; } = [];

    protected override bool ReleaseHandle()
    {
        foreach (nint family in Families)
        {
            Native.ColumnFamilyHandleDestroy(family);
        }

        Native.Close(handle);
        Options.Dispose();
        return true;
    }
}
