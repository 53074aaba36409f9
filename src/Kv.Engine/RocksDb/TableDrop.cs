// Takes a table file out of a database that is in use. RocksDB drops a file without reading it only below its youngest
// level and where no neighbour shares its outer keys. For any other the family is made anew: its files are linked into
// a family of the next name (FamilyNames), an empty table standing in for the damaged one, and then the old family is
// dropped. Blob files cannot be linked into another family, and some file systems have no links. The new family then
// holds only the rows that the caller supplies.
// Invariants: the drop of the old family is the one step that counts, before it the old one is whole and after it the
// new one, whatever ends the process; nothing is written to either meanwhile (the engine sees to that).
using Kv.Engine.Files;

namespace Kv.Engine.RocksDb;

/// <summary>Checks a write of RocksDB's own records: if it failed, nothing may be written any more.</summary>
internal unsafe delegate void WriteCheck(byte* error, string operation);

internal sealed unsafe class TableDrop(WriteCheck checkWrite)
{
    private const string FolderName = "making";

    private static readonly PosixFileSystem Files = new();

    // Given up by the callers and still there, because another table that cannot be opened was in the way.
    private readonly List<string> _givenUp = [];

    // A family made anew gives its files new names; callers know the old ones.
    private readonly Dictionary<string, List<string>> _renamed = new(StringComparer.Ordinal);

    /// <summary>For tests: called after each step that a crash can follow.</summary>
    internal Action<string>? Passed { get; set; }

    /// <summary>Returns the generation that holds the families from now on.</summary>
    internal DatabaseHandle Run(DatabaseHandle database, TableDamage table, RocksDbBatch? rows)
    {
        if (BlobDamage.IsValue(table))
        {
            DeleteValue(database, table.FirstKey);
            return database;
        }

        List<LiveTable> live = LiveOf(database, table);
        foreach (LiveTable file in live.Where(static file => file.Level > 0))
        {
            DeleteFile(database, table.Family, file);
        }

        live = LiveOf(database, table);
        if (live.Count > 0)
        {
            lock (database.State.Blobs.Beginning)
            {
                if (!database.State.CanRelink(table.Family) && rows is null
                    && !table.LastKey.SequenceEqual(KeyBounds.AfterLast))
                {
                    string cause = database.State.UsesHardLinks
                        ? "the engine has blob files"
                        : "the file system has no hard links";
                    throw new EngineDamagedException(
                        $"{cause}, so this table can be removed only with all data",
                        database.Damage.Widen(table with { File = live[0].File }));
                }

                _givenUp.AddRange(live.Select(static file => file.File).Except(_givenUp));
                database = MakeAnew(database, table.Family, rows);
            }
        }

        database.Damage.Release(database, table.Family);
        return database;
    }

    /// <summary>
    /// Removes the links that were made for a new family, also by a process that ended meanwhile. Windows may keep the
    /// name of a file that is open, so what cannot be removed stays until the next time.
    /// </summary>
    internal static void Clean(string engineFolder)
    {
        foreach (string folder in Directory.GetDirectories(engineFolder, FolderName + "*"))
        {
            try
            {
                Directory.Delete(folder, recursive: true);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The next family is made under another name.
            }
        }
    }

    private static string FindFreeFolder(string engineFolder)
    {
        // RocksDB fills a folder of the second name first.
        string folder = Path.Combine(engineFolder, FolderName);
        for (int number = 1; Path.Exists(folder) || Path.Exists(folder + ".tmp"); number++)
        {
            folder = Path.Combine(engineFolder, FormattableString.Invariant($"{FolderName}{number}"));
        }

        return folder;
    }

    private static void DeleteFile(DatabaseHandle database, ColumnFamily family, LiveTable file)
    {
        byte* error = null;
        fixed (byte* first = file.FirstKey, last = file.LastKey)
        {
            Native.DeleteFilesInRange(
                database.Pointer, database.Family(family), Native.OrEmpty(first), (nuint)file.FirstKey.Length,
                Native.OrEmpty(last), (nuint)file.LastKey.Length, &error);
        }

        RocksDbError.Check(error, "table drop", file.File);
    }

    private nint Create(DatabaseHandle database, ColumnFamily family, string name, RocksDbBatch? rows)
    {
        byte* error = null;
        nint made = Native.CreateFamily(database.Pointer, database.Options.FamilyPointer((int)family), name, &error);
        RocksDbError.Check(error, "table drop", database.Folder);
        if (rows is not null)
        {
            nint moved = BatchMove.Copy(
                rows.For(database), database, one => one == family ? made : database.Family(one));
            Native.Write(database.Pointer, database.Options.WriteSynced.Pointer, moved, &error);
            Native.BatchDestroy(moved);
            if (error is not null)
            {
                Native.ColumnFamilyHandleDestroy(made);
            }

            checkWrite(error, "table drop");
        }

        return made;
    }

    private void DeleteValue(DatabaseHandle database, byte[] key)
    {
        if (database.Damage.Values.Check(database, key) is not null)
        {
            using var batch = new RocksDbBatch(database);
            batch.Delete(ColumnFamily.Data, key);
            byte* error = null;
            Native.Write(database.Pointer, database.Options.WriteSynced.Pointer, batch.For(database), &error);
            checkWrite(error, "table drop");
            database.Damage.Values.Check(database, key);
        }
    }

    private List<LiveTable> LiveOf(DatabaseHandle database, TableDamage table)
    {
        var names = new HashSet<string>(StringComparer.Ordinal) { table.File };
        var open = new Queue<string>(names);
        while (open.TryDequeue(out string? name))
        {
            foreach (string newer in _renamed.GetValueOrDefault(name, []).Where(names.Add))
            {
                open.Enqueue(newer);
            }
        }

        return [.. LiveTables.Where(database.Pointer, names.Contains)
            .Where(file => database.FamilyOf(file.FamilyName) == table.Family)];
    }

    private DatabaseHandle MakeAnew(DatabaseHandle database, ColumnFamily family, RocksDbBatch? rows)
    {
        string name = FamilyNames.Next(database.NameOf(family));
        List<LiveTable> before = TablesOf(database, database.NameOf(family));
        try
        {
            Clean(database.Folder);
            string folder = FindFreeFolder(database.Folder);
            nint made = database.State.CanRelink(family)
                ? Import(database, family, name, folder, before.Where(file => _givenUp.Contains(file.File)))
                : Create(database, family, name, rows);
            byte* error = null;
            try
            {
                Files.SyncDirectory(database.Folder, SyncSites.SnapshotFolderSync);
            }
            catch (StorageException)
            {
                Native.DropFamily(database.Pointer, made, &error);
                Native.ColumnFamilyHandleDestroy(made);
                throw;
            }

            Passed?.Invoke("made");

            // Whether it is done after an error only the next open knows, so both stay.
            Native.DropFamily(database.Pointer, database.Family(family), &error);
            checkWrite(error, "table drop");
            Passed?.Invoke("dropped");
            NoteNames(before, TablesOf(database, name));
            _givenUp.RemoveAll(file => before.Exists(table => table.File == file));
            return database.Replace(family, name, made);
        }
        catch (Exception e) when (e is StorageException or IOException or UnauthorizedAccessException)
        {
            throw new EngineException($"engine table drop failed: {e.Message}", e);
        }
        finally
        {
            Clean(database.Folder);
        }
    }

    private static List<LiveTable> TablesOf(DatabaseHandle database, string family) =>
        [.. LiveTables.Where(database.Pointer, static _ => true).Where(file => file.FamilyName == family)];

    private nint Import(
        DatabaseHandle database, ColumnFamily family, string name, string folder, IEnumerable<LiveTable> givenUp)
    {
        LiveTable[] replaced = [.. givenUp];
        foreach (string path in replaced.Select(file => Path.Combine(database.Folder, file.File)))
        {
            // What is missing cannot be linked.
            if (!File.Exists(path))
            {
                Files.Open(path, create: true).Dispose();
            }
        }

        byte* error = null;
        nint checkpoint = Native.CheckpointObjectCreate(database.Pointer, &error);
        RocksDbError.Check(error, "table drop", database.Folder);
        nint exported = Native.ExportFamily(checkpoint, database.Family(family), folder, &error);
        Native.CheckpointObjectDestroy(checkpoint);
        RocksDbError.Check(error, "table drop", database.Folder);
        nint options = Native.ImportOptionsCreate();
        try
        {
            Passed?.Invoke("linked");
            foreach (LiveTable file in replaced)
            {
                EmptyTable.Write(Path.Combine(folder, file.File), file.Bytes, file.FirstKey);
            }

            Passed?.Invoke("emptied");
            Native.ImportOptionsSetMoveFiles(options, 1);
            nint made = Native.ImportFamily(
                database.Pointer, database.Options.FamilyPointer((int)family), name, options, exported, &error);
            CheckImport(database, error, folder);
            return made;
        }
        finally
        {
            Native.ImportOptionsDestroy(options);
            Native.ExportDestroy(exported);
        }
    }

    /// <summary>Another table that cannot be opened is named as it is in the engine.</summary>
    private static void CheckImport(DatabaseHandle database, byte* error, string folder)
    {
        if (error is not null)
        {
            string text = RocksDbError.Take(error).Replace(folder + "/", database.Folder, StringComparison.Ordinal);
            throw database.Damage.Explain(database, text, "table drop", database.Folder);
        }
    }

    /// <summary>The same file is where the same keys are on the same level; if two are, both are meant.</summary>
    private void NoteNames(List<LiveTable> before, List<LiveTable> after)
    {
        ILookup<string, LiveTable> places = after.ToLookup(Place);
        foreach (LiveTable file in before.Where(file => !_givenUp.Contains(file.File)))
        {
            _renamed[file.File] = [.. places[Place(file)].Select(static newer => newer.File)];
        }

        static string Place(LiveTable file) =>
            $"{file.Level} {Convert.ToHexString(file.FirstKey)} {Convert.ToHexString(file.LastKey)} {file.Bytes}";
    }
}
