// Owns one generation of an open database: its pointer and its column families. Everything made from a database
// (iterators, snapshots, batches, writers) holds a reference to the generation it was made in, so the folder is closed
// when the last of them is gone and never under a running call.
// Invariant: a family that was replaced (TableDrop) is closed with the last reference to its generation.
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed unsafe class DatabaseHandle : SafeHandle, IRawEngine
{
    private readonly NativeDatabase _native;
    private readonly string[] _names;
    private readonly nint[] _families;

    // Written once, by TableDrop, before this generation is disposed; read by all.
    private DatabaseHandle? _next;
    private nint _replaced;

    private DatabaseHandle(NativeDatabase native, string[] names, nint[] families)
        : base(0, ownsHandle: true)
    {
        bool added = false;
        native.DangerousAddRef(ref added);
        native.Families = families;
        _native = native;
        _names = names;
        _families = families;
        SetHandle(native.Pointer);
    }

    public override bool IsInvalid => handle == 0;

    internal nint Pointer => handle;

    internal string Folder => _native.Folder;

    internal DatabaseOptions Options => _native.Options;

    internal EngineState State => _native.State;

    internal DamageLog Damage => _native.State.Damage;

    internal EngineShortcuts Shortcuts => new(Options.Rows, Gaps);

    internal bool IsReplaced => Volatile.Read(ref _next) is not null;

    public EngineGaps Gaps => State.Gaps;

    internal static DatabaseHandle Open(string folder, DatabaseOptions options, EngineState state)
    {
        try
        {
            List<string> names = FamilyNames.Plan(FamilyNames.Read(options.Database.Pointer, folder), folder);
            var families = new nint[names.Count];
            nint pointer = Open(folder, options, names, families);
            using var native = new NativeDatabase(pointer, folder, options) { State = state };
            var database = new DatabaseHandle(
                native, [.. names.Take(FamilyNames.Count)], families[..FamilyNames.Count]);
            try
            {
                TableDrop.Clean(folder);
                DropFamilies(pointer, families.AsSpan(FamilyNames.Count), folder);
                state.Damage.Attach(database);
                return database;
            }
            catch
            {
                database.Dispose();
                throw;
            }
        }
        catch
        {
            options.Dispose();
            throw;
        }
    }

    public IRawIterator Iterate(WalkRange range) => Iterate(range, snapshot: 0);

    public RocksDbIterator Iterate(WalkRange range, nint snapshot) =>
        new(this, range.Family, snapshot, range.Start.Span, range.End, range.Kind);

    public bool SampleWalk() => State.Skips.SampleWalk();

    public void OnWalked(WalkRange range, long skippedCount, int gapCount) => State.Skips.Add(range, skippedCount);

    internal nint Family(ColumnFamily family)
    {
        Invariant.Require(family <= ColumnFamily.Meta);
        return _families[(int)family];
    }

    internal string NameOf(ColumnFamily family) => _names[(int)family];

    /// <summary>Null for a family that no caller can name.</summary>
    internal ColumnFamily? FamilyOf(string name) =>
        Array.IndexOf(_names, name) is >= 0 and <= (int)ColumnFamily.Meta and int i ? (ColumnFamily)i : null;

    /// <summary>Whether both are generations of one open database.</summary>
    internal bool IsSameAs(DatabaseHandle other) => _native == other._native;

    /// <summary>
    /// Keeps the newest generation open until disposed. Throws <see cref="ObjectDisposedException"/> when the database
    /// is closed.
    /// </summary>
    internal Use Enter()
    {
        SkippedTombstones.StopCounting();
        return new(Hold());
    }

    /// <summary>The newest generation, with a reference that the caller gives back.</summary>
    internal DatabaseHandle Hold()
    {
        DatabaseHandle current = this;
        while (true)
        {
            if (Volatile.Read(ref current._next) is { } next)
            {
                current = next;
                continue;
            }

            try
            {
                bool added = false;
                current.DangerousAddRef(ref added);
                return current;
            }
            catch (ObjectDisposedException) when (Volatile.Read(ref current._next) is not null)
            {
                // Replaced between the look and the reference.
            }
        }
    }

    /// <summary>
    /// Puts another native family in the place of one. Whoever enters from now on gets the new generation; this one
    /// loses its owner's reference.
    /// </summary>
    internal DatabaseHandle Replace(ColumnFamily family, string name, nint pointer)
    {
        string[] names = [.. _names];
        nint[] families = [.. _families];
        names[(int)family] = name;
        families[(int)family] = pointer;
        _replaced = _families[(int)family];
        var next = new DatabaseHandle(_native, names, families);
        Volatile.Write(ref _next, next);
        Dispose();
        return next;
    }

    protected override bool ReleaseHandle()
    {
        if (_replaced != 0)
        {
            Native.ColumnFamilyHandleDestroy(_replaced);
        }

        _native.DangerousRelease();
        return true;
    }

    private static nint Open(string folder, DatabaseOptions options, List<string> names, nint[] families)
    {
        int count = names.Count;
        byte** namePointers = stackalloc byte*[count];
        nint* familyOptions = stackalloc nint[count];
        byte* error = null;
        try
        {
            for (int i = 0; i < count; i++)
            {
                namePointers[i] = (byte*)Marshal.StringToCoTaskMemUTF8(names[i]);
                familyOptions[i] = options.FamilyPointer(Math.Min(i, FamilyNames.Count - 1));
            }

            fixed (nint* pointers = families)
            {
                nint pointer = Native.OpenColumnFamilies(
                    options.Database.Pointer, folder, count, namePointers, familyOptions, pointers, &error);
                return error is null
                    ? pointer
                    : throw OpenFailure(folder, RocksDbError.Take(error));
            }
        }
        finally
        {
            for (int i = 0; i < count; i++)
            {
                Marshal.FreeCoTaskMem((nint)namePointers[i]);
            }
        }
    }

    private static void DropFamilies(nint database, ReadOnlySpan<nint> families, string folder)
    {
        string? failure = null;
        foreach (nint family in families)
        {
            byte* error = null;
            Native.DropFamily(database, family, &error);
            Native.ColumnFamilyHandleDestroy(family);
            failure ??= error is null ? null : RocksDbError.Take(error);
        }

        if (failure is not null)
        {
            throw new EngineException($"engine open failed: {failure} ({folder})");
        }
    }

    private static EngineException OpenFailure(string folder, string error)
    {
        string message = DescribeOpenFailure(folder, error);
        return error.Contains("beyond the point of corruption", StringComparison.Ordinal)
            ? new EngineLogDamagedException(message)
            : new EngineException(message);
    }

    private static string DescribeOpenFailure(string folder, string error)
    {
        if (error.Contains("lock hold by current process", StringComparison.Ordinal))
        {
            return $"engine directory {folder} is already open in this process";
        }

        // Windows does not tell this process from another one.
        if (error.Contains("Failed to create lock file", StringComparison.Ordinal))
        {
            return $"engine directory {folder} is in use by another process or already open in this one ({error})";
        }

        return error.Contains("While lock file", StringComparison.Ordinal)
            ? $"engine directory {folder} is in use by another process ({error})"
            : $"engine open failed: {error} ({folder})";
    }

    internal readonly ref struct Use
    {
        private readonly DatabaseHandle _database;

        internal Use(DatabaseHandle held) => _database = held;

        internal nint Pointer => _database.handle;

        internal DatabaseHandle Database => _database;

        internal nint Family(ColumnFamily family) => _database.Family(family);

        public void Dispose() => _database.DangerousRelease();
    }
}
