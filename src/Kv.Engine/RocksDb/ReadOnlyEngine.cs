// Owns a database that is looked at and never changed: RocksDB replays the write-ahead log into memory and writes
// nothing, not even its lock. The caller keeps a store from running in the folder meanwhile.
// Invariant: iterators are disposed before their engine.
using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Os;

namespace Kv.Engine.RocksDb;

/// <summary>A table file: whose, how large, and between which keys.</summary>
public sealed record TableFile(
    string Name, ColumnFamily? Family, long Bytes, byte[] SmallestKey, byte[] LargestKey);

/// <summary>
/// A store's engine opened read-only, also one of another version: column families are found by their names, and of
/// several generations (<c>data</c>, <c>data.1</c>, …) the lowest counts. Used by one thread.
/// </summary>
public sealed unsafe class ReadOnlyEngine : IEngineReader, IDisposable
{
    private const int PointInTimeRecovery = 2;
    private const int SkipDamagedRecovery = 3;
    private const int OpenFilesMax = 256;
    private const string DefaultFamily = "default";

    private static readonly string[] FirstNames = ["data", "aux", "meta"];

    private readonly string _folder;
    private readonly NativeObject _options;
    private readonly NativeObject _read;
    private readonly string?[] _names;

    // Index = ColumnFamily; the last is RocksDB's mandatory one.
    private readonly nint[] _families = new nint[FirstNames.Length + 1];
    private nint _database;

    private ReadOnlyEngine(string folder, bool lenient)
    {
        _folder = folder;
        _options = new NativeObject(Native.OptionsCreate(), &Native.OptionsDestroy);
        Native.OptionsSetParanoidChecks(_options.Pointer, lenient ? (byte)0 : (byte)1);
        Native.OptionsSetWalRecoveryMode(
            _options.Pointer, lenient ? SkipDamagedRecovery : PointInTimeRecovery);
        Native.OptionsSetMaxOpenFiles(_options.Pointer, OpenFilesMax);

        // As a store has it: a table that cannot be opened is damage of that table, and the others can be read.
        Native.OptionsSetOpenFilesLater(_options.Pointer, 1);
        Native.OptionsSetSkipStatsUpdateOnOpen(_options.Pointer, 1);
        _read = new NativeObject(Native.ReadOptionsCreate(), &Native.ReadOptionsDestroy);
        Native.ReadOptionsSetFillCache(_read.Pointer, 0);
        _names = new string?[FirstNames.Length];
    }

    /// <summary>
    /// Opens the folder. With <paramref name="lenient"/> it passes over what it can of damage that keeps a store from
    /// starting, to see what is left. Throws <see cref="EngineException"/> with one line.
    /// </summary>
    public static ReadOnlyEngine Open(string folder, bool lenient = false)
    {
        RocksDbLibrary.EnsureLoaded();
        var engine = new ReadOnlyEngine(CommonFiles.FullPath(folder), lenient);
        try
        {
            engine.Open();
            return engine;
        }
        catch
        {
            engine.Dispose();
            throw;
        }
    }

    /// <summary><see cref="FindDamage"/> does not read them.</summary>
    public bool HasBlobFiles => Directory.EnumerateFiles(_folder, "*.blob").Any();

    public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        byte[]? value = null;
        TryRead(family, key, 0, (bytes, _) => value = bytes.ToArray());
        return value;
    }

    public bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        ArgumentNullException.ThrowIfNull(read);
        if (_families[(int)family] == 0)
        {
            return false;
        }

        byte* error = null;
        nint slice;
        fixed (byte* k = key)
        {
            slice = Native.GetPinned(
                _database, _read.Pointer, _families[(int)family], Native.OrEmpty(k), (nuint)key.Length, &error);
        }

        RocksDbError.Check(error, "read", _folder);
        if (slice == 0)
        {
            return false;
        }

        try
        {
            nuint length;
            byte* value = Native.PinnedValue(slice, &length);
            read(new ReadOnlySpan<byte>(value, checked((int)length)), state);
            return true;
        }
        finally
        {
            Native.PinnedDestroy(slice);
        }
    }

    public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        new ReadOnlyIterator(_database, _families[(int)family], start.Span, end.GetValueOrDefault().Span);

    public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        Iterate(family, start, end);

    /// <summary>The tables that are in use.</summary>
    public IReadOnlyList<TableFile> Tables()
    {
        return
        [
            .. LiveTables.Where(_database, static _ => true).Select(table => new TableFile(
                table.File,
                Array.IndexOf(_names, table.FamilyName) is >= 0 and int family ? (ColumnFamily)family : null,
                table.Bytes,
                table.FirstKey,
                table.LastKey)),
        ];
    }

    /// <summary>
    /// Reads every block of every table against its checksum; what is wrong with the first that is damaged, or null.
    /// </summary>
    public string? FindDamage()
    {
        byte* error = null;
        try
        {
            Native.VerifyChecksum(_database, &error);
        }
        catch (EntryPointNotFoundException e)
        {
            throw new EngineException($"{RocksDbLibrary.LoadedName} is too old to check tables", e);
        }

        return error is null ? null : RocksDbError.Take(error);
    }

    public void Dispose()
    {
        if (_database != 0)
        {
            foreach (nint family in _families.Where(static family => family != 0))
            {
                Native.ColumnFamilyHandleDestroy(family);
            }

            Native.Close(_database);
            _database = 0;
        }

        _options.Dispose();
        _read.Dispose();
    }

    /// <summary>The lowest generation of a family that is there; null when there is none.</summary>
    internal static string? Valid(IEnumerable<string> present, string family) => present
        .Select(name => (Name: name, Generation: GenerationOf(name, family)))
        .Where(static one => one.Generation >= 0).OrderBy(static one => one.Generation).FirstOrDefault().Name;

    private static int GenerationOf(string name, string family) => name == family ? 0
        : name.StartsWith(family + ".", StringComparison.Ordinal)
            && int.TryParse(name.AsSpan(family.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int n)
            ? n
        : -1;

    private void Open()
    {
        string[] present = FamilyNames.Read(_options.Pointer, _folder);
        List<(int Index, string Name)> wanted = [];
        for (int i = 0; i < FirstNames.Length; i++)
        {
            _names[i] = Valid(present, FirstNames[i]);
            if (_names[i] is { } name)
            {
                wanted.Add((i, name));
            }
        }

        wanted.Add((FirstNames.Length, DefaultFamily));
        byte** names = stackalloc byte*[wanted.Count];
        nint* options = stackalloc nint[wanted.Count];
        nint* families = stackalloc nint[wanted.Count];
        byte* error = null;
        for (int i = 0; i < wanted.Count; i++)
        {
            names[i] = (byte*)Marshal.StringToCoTaskMemUTF8(wanted[i].Name);
            options[i] = _options.Pointer;
            families[i] = 0;
        }

        nint database = Native.OpenForReadOnly(
            _options.Pointer, _folder, wanted.Count, names, options, families, errorIfLogExists: 0, &error);
        for (int i = 0; i < wanted.Count; i++)
        {
            Marshal.FreeCoTaskMem((nint)names[i]);
        }

        RocksDbError.Check(error, "open", _folder);
        _database = database;
        for (int i = 0; i < wanted.Count; i++)
        {
            _families[wanted[i].Index] = families[i];
        }
    }
}
