// Owns what is RocksDB's own: opening, the folder's lock, refusals, and failures of the disk below.
using System.Diagnostics;
using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class RocksDbEngineTests : IDisposable
{
    // Of 64 KiB: a half of the data that is worth a compaction.
    private const int Pairs = 400;

    private readonly string _root = Directory.CreateTempSubdirectory("kv-rocksdb-").FullName;

    public RocksDbEngineTests() => OptionalTool.Require(RocksDbLibrary.TryLoad(out string? reason), reason);

    private string Folder => Path.Combine(_root, "engine");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Open_FolderOpenInThisProcess_IsRefusedByName()
    {
        using RocksDbEngine engine = Open(create: true);
        EngineException e = Assert.Throws<EngineException>(() => Open(create: true));
        string cause = OperatingSystem.IsWindows()
            ? "in use by another process or already open in this one"
            : "already open in this process";
        Assert.Equal($"engine directory {Folder} is {cause}", e.Message.Split(" (IO error")[0]);
        Put(engine, "k", "v");
    }

    [Fact]
    public void Open_FolderOpenInAnotherProcess_IsRefusedByName()
    {
        Open(create: true).Dispose();
        using Process holder = ChildScenarios.Start(nameof(ChildScenarios.HoldFolderOpen), Folder);
        try
        {
            ChildScenarios.WaitForLine(holder, "holding");
            EngineException e = Assert.Throws<EngineException>(() => Open(create: false));
            Assert.StartsWith(
                $"engine directory {Folder} is in use by another process", e.Message, StringComparison.Ordinal);
        }
        finally
        {
            holder.Kill(entireProcessTree: true);
            holder.WaitForExit();
        }

        Open(create: false).Dispose();
    }

    [Fact]
    public void Open_AbsentFolderNotToBeCreated_IsRefusedAndNothingIsMade()
    {
        EngineException e = Assert.Throws<EngineException>(() => Open(create: false));
        Assert.Contains(Folder, e.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Folder));
    }

    [Fact]
    public void Open_LostCurrentFile_IsDamageEvenWhenCreatingIsAllowed()
    {
        using (RocksDbEngine engine = Open(create: true))
        {
            Put(engine, "k", "v");
        }

        string current = Path.Combine(Folder, "CURRENT");
        string content = File.ReadAllText(current);
        File.Delete(current);
        EngineException e = Assert.Throws<EngineException>(() => Open(create: true));
        Assert.Contains("corrupt", e.Message, StringComparison.Ordinal);

        File.WriteAllText(current, content);
        using RocksDbEngine again = Open(create: false);
        Assert.NotNull(again.Get(ColumnFamily.Data, "k"u8));
    }

    [Fact]
    public void Open_DamagedManifest_IsRefused()
    {
        Open(create: true).Dispose();
        string manifest = Directory.GetFiles(Folder, "MANIFEST-*").Single();
        byte[] bytes = File.ReadAllBytes(manifest);
        bytes[20] ^= 0xFF;
        File.WriteAllBytes(manifest, bytes);
        EngineException e = Assert.Throws<EngineException>(() => Open(create: true));
        Assert.Contains("Corruption", e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', e.Message);
    }

    /// <summary>Tables hold what was written behind the damage, so the engine has no moment to go back to.</summary>
    [Fact]
    public void Open_LogDamagedBeforeWhatTablesHold_IsRefusedAndCanBeCut()
    {
        using (RocksDbEngine engine = Open(create: true))
        {
            Put(engine, "first", "v", ColumnFamily.Meta);
            Put(engine, "second", "v");
            Put(engine, "third", "v", ColumnFamily.Meta);
            engine.FlushFamily(ColumnFamily.Data);
        }

        string log = Directory.GetFiles(Folder, "*.log").Order(StringComparer.Ordinal).First();
        byte[] bytes = File.ReadAllBytes(log);
        int place = bytes.AsSpan().IndexOf("second"u8);
        bytes[place]++;
        File.WriteAllBytes(log, bytes);
        Assert.Throws<EngineLogDamagedException>(() => Open(create: false));

        // Within the damaged record: its first half means nothing.
        File.WriteAllBytes(log, bytes[..place]);
        Assert.Throws<EngineLogDamagedException>(() => Open(create: false));
        using RocksDbEngine cut = RocksDbEngine.Open(new RocksDbEngineOptions { Folder = Folder, IsLogCut = true });
        Assert.NotNull(cut.Get(ColumnFamily.Meta, "first"u8));
        Assert.NotNull(cut.Get(ColumnFamily.Data, "second"u8));
        Assert.Null(cut.Get(ColumnFamily.Meta, "third"u8));
    }

    [Fact]
    public void Read_DamagedTable_ThrowsInsteadOfEnding()
    {
        using (RocksDbEngine engine = Open(create: true))
        {
            for (int i = 0; i < 2000; i++)
            {
                Put(engine, $"k{i:D5}", new string('v', 100));
            }

            engine.Flush();
        }

        string table = Directory.GetFiles(Folder, "*.sst").OrderByDescending(f => new FileInfo(f).Length).First();
        using (FileStream stream = File.OpenWrite(table))
        {
            stream.Position = stream.Length / 3;
            stream.Write(new byte[64]);
        }

        using RocksDbEngine damaged = Open(create: false);
        EngineDamagedException e = Assert.Throws<EngineDamagedException>(() => damaged.Walk());
        Assert.Contains("Corruption", e.Message, StringComparison.Ordinal);
        Assert.Throws<EngineDamagedException>(() =>
        {
            for (int i = 0; i < 2000; i++)
            {
                damaged.Get(ColumnFamily.Data, Bytes.Of($"k{i:D5}"));
            }
        });
    }

    [Fact]
    public void TryReadCached_OnDiskOnly_SaysSoUntilAReadHasFetchedIt()
    {
        using (RocksDbEngine engine = Open(create: true))
        {
            Put(engine, "k", "value");
            engine.Flush();
        }

        using RocksDbEngine again = Open(create: false);
        var seen = new List<string>();
        Assert.Equal(CachedRead.NotInMemory, ReadCached(again, "k", seen));
        Assert.Empty(seen);

        Assert.NotNull(again.Get(ColumnFamily.Data, "k"u8));
        Assert.Equal(CachedRead.Found, ReadCached(again, "k", seen));
        Assert.Equal(["value"], seen);
    }

    /// <summary>
    /// A start opens only the first tables, and of thousands most are closed at any time. RocksDB 7 answers for a
    /// closed one as if the key had an empty value.
    /// </summary>
    [Fact]
    public void TryReadCached_TableNotOpen_SaysThatOnlyTheDiskCanTell()
    {
        const int Tables = 40;
        using (RocksDbEngine engine = Open(create: true))
        {
            for (int i = 0; i < Tables; i++)
            {
                string path = Path.Combine(_root, $"table{i}");
                using (IEngineTableWriter writer = engine.NewTableWriter(path))
                {
                    writer.Put(Bytes.Of($"k{i:D2}"), Bytes.Of("value"));
                    writer.Finish();
                }

                engine.IngestTable(ColumnFamily.Data, path);
            }
        }

        using RocksDbEngine again = Open(create: false);
        for (int i = 0; i < Tables; i++)
        {
            var seen = new List<string>();
            string key = $"k{i:D2}";
            Assert.Equal((CachedRead.NotInMemory, 0), (ReadCached(again, key, seen), seen.Count));
            Assert.NotNull(again.Get(ColumnFamily.Data, Bytes.Of(key)));
            Assert.Equal(CachedRead.Found, ReadCached(again, key, seen));
            Assert.Equal(["value"], seen);
        }
    }

    [Fact]
    public void DeleteRange_NothingIsWrittenAfterIt_DiskSpaceComesBack()
    {
        using RocksDbEngine engine = Open(create: true);
        FillTables(engine);
        long full = TableFileBytes();
        DeleteRange(engine, "a", "b");

        Wait.Until(() => TableFileBytes() <= full * 2 / 3);

        Assert.InRange(TableFileBytes(), full / 3, full * 2 / 3);
        Assert.Equal(Pairs, engine.Walk().Count);
        Assert.Null(engine.Get(ColumnFamily.Data, "a0007"u8));
        Assert.NotNull(engine.Get(ColumnFamily.Data, "b0007"u8));
    }

    [Fact]
    public void Dispose_WhileDiskSpaceComesBack_CutsItShortAndLosesNothing()
    {
        using (RocksDbEngine engine = Open(create: true))
        {
            FillTables(engine);
            DeleteRange(engine, "a", "b");
        }

        using RocksDbEngine again = Open(create: false);
        Assert.Equal(Pairs, again.Walk().Count);
        Put(again, "a", "v");
        Assert.NotNull(again.Get(ColumnFamily.Data, "a"u8));
    }

    [Fact]
    public void Dispose_IteratorStillOpen_FolderClosesWithTheIterator()
    {
        RocksDbEngine engine = Open(create: true);
        Put(engine, "k", "v");
        IEngineIterator iterator = engine.Open();
        engine.Dispose();

        Assert.Throws<ObjectDisposedException>(() => engine.Get(ColumnFamily.Data, "k"u8));
        iterator.SeekToFirst();
        Assert.Equal("k", Bytes.Text(iterator.Key));
        Assert.Throws<EngineException>(() => Open(create: false));
        iterator.Dispose();
        Open(create: false).Dispose();
    }

    [Fact]
    public void Statistics_AfterWrites_NamesFolderLibraryAndFamilies()
    {
        using RocksDbEngine engine = Open(create: true);
        Put(engine, "k", "v");
        string text = engine.Statistics();
        Assert.Contains(Folder, text, StringComparison.Ordinal);
        Assert.Contains(RocksDbLibrary.LoadedName!, text, StringComparison.Ordinal);
        Assert.Contains("failure: none", text, StringComparison.Ordinal);
        Assert.Contains("Meta memory table bytes", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Write_DiskFull_ThrowsNoSpaceAndRefusesEveryWriteAfter() => OnTinyDisk(CheckFullDisk);

    [Fact]
    public void IngestTable_FromAnotherDiskOntoAFullOne_LeavesTheEngineAsItWas() => OnTinyDisk(CheckIngest);

    [Fact]
    public void IngestTable_OnTheSameDisk_TakesNoSecondCopy() => OnTinyDisk(static folder =>
    {
        using RocksDbEngine engine = RocksDbEngine.Open(
            new RocksDbEngineOptions { Folder = folder, CreateIfMissing = true });
        WriteLargeTable(engine, folder + ".table");
        File.WriteAllBytes(folder + ".foreign", new byte[10 << 20]);

        engine.IngestTable(ColumnFamily.Data, folder + ".table");
        File.Delete(folder + ".table");

        Assert.Equal(8 << 20, engine.Get(ColumnFamily.Data, "k"u8)!.Length);
    });

    private void OnTinyDisk(Action<string> check)
    {
        string mount = Path.Combine(_root, "tiny");
        Directory.CreateDirectory(mount);
        bool mounted = Run("mount", "-t", "tmpfs", "-o", "size=24m", "tmpfs", mount) == 0;
        Assert.SkipWhen(!mounted, "mounting a tmpfs needs root and the right to mount");
        try
        {
            check(Path.Combine(mount, "engine"));
        }
        finally
        {
            Assert.Equal(0, Run("umount", mount));
        }
    }

    private static void WriteLargeTable(RocksDbEngine engine, string path)
    {
        using IEngineTableWriter table = engine.NewTableWriter(path);
        byte[] value = new byte[8 << 20];
        new Kv.Base.DeterministicRandom(1).Fill(value);
        table.Put("k"u8, value);
        table.Finish();
    }

    private void CheckIngest(string folder)
    {
        using RocksDbEngine engine = RocksDbEngine.Open(
            new RocksDbEngineOptions { Folder = folder, CreateIfMissing = true });
        string path = Path.Combine(_root, "table");
        WriteLargeTable(engine, path);
        string foreign = folder + ".foreign";
        File.WriteAllBytes(foreign, new byte[18 << 20]);
        Assert.Throws<EngineFullException>(() => engine.IngestTable(ColumnFamily.Data, path));
        Put(engine, "more", "v");

        File.Delete(foreign);
        engine.IngestTable(ColumnFamily.Data, path);
        Assert.Equal(8 << 20, engine.Get(ColumnFamily.Data, "k"u8)!.Length);
        Assert.NotNull(engine.Get(ColumnFamily.Data, "more"u8));
    }

    private static void CheckFullDisk(string folder)
    {
        var options = new RocksDbEngineOptions { Folder = folder, CreateIfMissing = true };
        int acknowledged = 0;
        using (RocksDbEngine engine = RocksDbEngine.Open(options))
        {
            byte[] value = new byte[64 << 10];
            EngineException full = Assert.Throws<EngineException>(() =>
            {
                for (; acknowledged < 1000; acknowledged++)
                {
                    // Bytes that do not compress.
                    new Kv.Base.DeterministicRandom((ulong)acknowledged).Fill(value);
                    using IEngineBatch batch = engine.NewBatch();
                    batch.Put(ColumnFamily.Data, Bytes.Of($"k{acknowledged:D4}"), value);
                    engine.Write(batch, sync: true);
                }
            });
            Assert.Contains("No space left", full.Message, StringComparison.Ordinal);
            Assert.Contains(folder, full.Message, StringComparison.Ordinal);
            Assert.InRange(acknowledged, 10, 999);

            // Space comes back; the engine must not: what failed may be half on disk.
            EngineException refused = Assert.Throws<EngineException>(() => Put(engine, "more", "v"));
            Assert.Contains("rejects writes after a failure", refused.Message, StringComparison.Ordinal);
            Assert.Contains("No space left", refused.Message, StringComparison.Ordinal);
            Assert.Throws<EngineException>(engine.SyncWal);
            Assert.Throws<EngineException>(engine.Flush);
            Assert.Equal(64 << 10, engine.Get(ColumnFamily.Data, "k0000"u8)!.Length);
        }

        // The next start needs room for what it replays.
        Assert.Equal(0, Run("mount", "-o", "remount,size=128m", Path.GetDirectoryName(folder)!));
        using RocksDbEngine again = RocksDbEngine.Open(options);
        Assert.InRange(again.Walk().Count, acknowledged, acknowledged + 1);
    }

    /// <summary>Bytes that do not compress, half under keys with a, half with b.</summary>
    private static void FillTables(RocksDbEngine engine)
    {
        byte[] value = new byte[64 << 10];
        var random = new Kv.Base.DeterministicRandom(1);
        foreach (string half in (string[])["a", "b"])
        {
            for (int i = 0; i < Pairs; i++)
            {
                random.Fill(value);
                using IEngineBatch batch = engine.NewBatch();
                batch.Put(ColumnFamily.Data, Bytes.Of($"{half}{i:D4}"), value);
                engine.Write(batch, sync: false);
            }
        }

        engine.Flush();
    }

    private static void DeleteRange(RocksDbEngine engine, string start, string end)
    {
        using IEngineBatch batch = engine.NewBatch();
        batch.DeleteRange(ColumnFamily.Data, Bytes.Of(start), Bytes.Of(end));
        engine.Write(batch, sync: true);
    }

    private long TableFileBytes() =>
        new DirectoryInfo(Folder).EnumerateFiles("*.sst").Sum(static file => file.Exists ? file.Length : 0);

    private static int Run(string program, params string[] arguments)
    {
        try
        {
            using var process = TestScope.Start(
                new ProcessStartInfo(program, arguments) { RedirectStandardError = true });
            process.StandardError.ReadToEnd();
            process.WaitForExit();
            return process.ExitCode;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return -1;
        }
    }

    private static CachedRead ReadCached(RocksDbEngine engine, string key, List<string> seen) =>
        engine.TryReadCached(
            ColumnFamily.Data, Bytes.Of(key), seen, static (span, list) => list.Add(Bytes.Text(span)));

    private static void Put(
        RocksDbEngine engine, string key, string value, ColumnFamily family = ColumnFamily.Data)
    {
        using IEngineBatch batch = engine.NewBatch();
        batch.Put(family, Bytes.Of(key), Bytes.Of(value));
        engine.Write(batch, sync: false);
    }

    private RocksDbEngine Open(bool create) =>
        RocksDbEngine.Open(new RocksDbEngineOptions { Folder = Folder, CreateIfMissing = create });
}
