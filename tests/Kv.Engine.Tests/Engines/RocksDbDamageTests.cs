// Owns what is RocksDB's own about damage: compactions that meet it, tables that cannot be opened, and a table taken
// out of the youngest level, for which a family is made anew, with a crash after each step.
using System.IO.Compression;
using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class RocksDbDamageTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("kv-damage-").FullName;

    public RocksDbDamageTests() => OptionalTool.Require(RocksDbLibrary.TryLoad(out string? reason), reason);

    private string Folder => Path.Combine(_root, "engine");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    /// <summary>The error would end all writes, and RocksDB's next tries of the same compaction hold them up.</summary>
    [Fact]
    public void Compaction_MeetsDamage_NamesTheTableAndWritesGoOnUntilAndAfterTheDrop()
    {
        using RocksDbEngine engine = Open(Folder);
        FillTables(engine, "cdefg");
        Damage(engine, "e", stream => stream.Position = 3);

        // Eight young tables are compacted; with many more RocksDB would let nobody write.
        for (int i = 0; i < 50; i++)
        {
            Put(engine, $"a{i:D2}", "new");
            Put(engine, "z", "new");
            engine.Flush();
        }

        TableDamage table = Assert.Single(WaitFor(() => engine.DamagedTables, static tables => tables.Count > 0));
        Assert.Equal(("e0", "e9"), (Bytes.Text(table.FirstKey), Bytes.Text(table.LastKey)));
        Assert.InRange(TableCount(), 50, 60);
        Assert.Contains($"corrupt table: Data {table.File}", engine.Statistics(), StringComparison.Ordinal);

        engine.DropTable(table);
        Assert.Empty(engine.DamagedTables);
        Put(engine, "b", "new");
        engine.Flush();
        WaitFor(TableCount, static count => count < 20);
        Assert.Equal(92, engine.Walk().Count);
        Assert.Equal(51, engine.Walk("a", "c").Count);
    }

    [Theory]
    [InlineData("footer", true)]
    [InlineData("footer", false)]
    [InlineData("short", true)]
    [InlineData("short", false)]
    [InlineData("missing", true)]
    [InlineData("missing", false)]
    [InlineData("unsorted", true)]
    [InlineData("unsorted", false)]
    [Sweep(QuickRows = 2)]
    public void Open_TableThatCannotBeOpened_IsNamedWhenReadAndCanBeDropped(string what, bool ingested)
    {
        string file;
        using (RocksDbEngine engine = Open(Folder))
        {
            FillTables(engine, "cdefg", ingested);
            file = Path.Combine(Folder, engine.FindTable(ColumnFamily.Data, Bytes.Of("e0"), Bytes.Of("e9")));
        }

        Break(file, what);
        using (RocksDbEngine engine = Open(Folder))
        {
            Assert.NotNull(engine.Get(ColumnFamily.Data, "d9"u8));
            Assert.NotNull(engine.Get(ColumnFamily.Data, "f0"u8));
            Assert.True(!ingested || engine.Walk("c", "e").Count == 20);
            EngineDamagedException e = Assert.Throws<EngineDamagedException>(
                () => engine.Get(ColumnFamily.Data, "e5"u8));
            Assert.Equal("e0", Bytes.Text(e.Table!.FirstKey));
            Put(engine, "k", "v");
            engine.DropTable(e.Table);
            Assert.Equal(41, engine.Walk().Count);
        }

        using RocksDbEngine again = Open(Folder);
        Assert.Equal(41, again.Walk().Count);
        Assert.Empty(again.DamagedTables);
    }

    /// <summary>RocksDB's own threads meet it first, and would refuse every later write for it.</summary>
    [Fact]
    public void Compaction_TableWithoutANameInItsError_IsFoundAndWritesGoOn()
    {
        string file;
        using (RocksDbEngine engine = Open(Folder))
        {
            FillTables(engine, "cdefg");
            file = Path.Combine(Folder, engine.FindTable(ColumnFamily.Data, Bytes.Of("e0"), Bytes.Of("e9")));
        }

        Break(file, "unsorted");
        using RocksDbEngine again = Open(Folder);
        for (int i = 0; i < 10; i++)
        {
            Put(again, $"a{i:D2}", "new");
            Put(again, "z", "new");
            again.Flush();
        }

        TableDamage table = Assert.Single(WaitFor(() => again.DamagedTables, static tables => tables.Count > 0));
        Assert.Equal(Path.GetFileName(file), table.File);
        again.DropTable(table);
        Put(again, "b", "new");
        Assert.Equal(52, again.Walk().Count);
    }

    [Fact]
    public void DropTable_AnotherCannotBeOpened_NamesItAndThenBothGo()
    {
        string[] files;
        using (RocksDbEngine engine = Open(Folder))
        {
            FillTables(engine, "cdefg");
            files = [.. new[] { "d", "f" }.Select(letter => Path.Combine(
                Folder, engine.FindTable(ColumnFamily.Data, Bytes.Of($"{letter}0"), Bytes.Of($"{letter}9"))))];
        }

        Array.ForEach(files, static file => Break(file, "footer"));
        using (RocksDbEngine engine = Open(Folder))
        {
            TableDamage first = Assert.Throws<EngineDamagedException>(
                () => engine.Get(ColumnFamily.Data, "d5"u8)).Table!;
            TableDamage other = Assert.Throws<EngineDamagedException>(() => engine.DropTable(first)).Table!;
            Assert.Equal(("f0", "f9"), (Bytes.Text(other.FirstKey), Bytes.Text(other.LastKey)));
            Put(engine, "k", "v");
            engine.DropTable(other);
            Assert.Equal(31, engine.Walk().Count);
            Assert.Empty(engine.DamagedTables);
        }

        using RocksDbEngine again = Open(Folder);
        Assert.Equal(31, again.Walk().Count);
    }

    [Fact]
    public void DropTable_TableOfOneEmptyPair_IsLargeEnoughForWhatTakesItsPlace()
    {
        using RocksDbEngine engine = Open(Folder);
        Put(engine, "", "", ColumnFamily.Aux);
        engine.Flush();
        Damage(engine, "", stream => stream.Position = 3, ColumnFamily.Aux, last: "");
        EngineDamagedException e = Assert.Throws<EngineDamagedException>(() => engine.Get(ColumnFamily.Aux, ""u8));
        engine.DropTable(e.Table!);
        Assert.Empty(engine.Walk(family: ColumnFamily.Aux));
    }

    /// <summary>
    /// Before the old family is dropped everything is as it was, damage included; after it the table is gone.
    /// Tombstones that end at the border of a file must not reach further afterwards.
    /// </summary>
    [Fact]
    public void DropTable_CrashAfterAnyStep_OldOrNewButNothingElse()
    {
        var images = new List<(string Step, string Folder)>();
        List<string> expected;
        using (RocksDbEngine engine = Open(Folder))
        {
            FillTables(engine, "cdefg");
            using (IEngineBatch batch = engine.NewBatch())
            {
                batch.DeleteRange(ColumnFamily.Data, "c5"u8, "d5"u8);
                batch.Put(ColumnFamily.Data, "c7"u8, "after"u8);
                batch.Put(ColumnFamily.Meta, "m"u8, "v"u8);
                engine.Write(batch, sync: false);
            }

            engine.Flush();
            expected = [.. engine.Walk().Where(static pair => pair[0] != 'f')];
        }

        using (RocksDbEngine engine = Open(Folder))
        {
            Damage(engine, "f", stream => stream.Position = 3);
            TableDamage table = Assert.Throws<EngineDamagedException>(
                () => engine.Get(ColumnFamily.Data, "f5"u8)).Table!;
            engine.DropPassed = step => images.Add((step, CopyFolder(step)));
            engine.DropTable(table);
            Assert.Equal(expected, engine.Walk());
        }

        Assert.Equal(["linked", "emptied", "made", "dropped"], images.Select(static image => image.Step));
        foreach ((string step, string folder) in images)
        {
            using (RocksDbEngine engine = Open(folder))
            {
                Assert.Empty(Directory.GetDirectories(folder));
                if (step != "dropped")
                {
                    engine.DropTable(Assert.Throws<EngineDamagedException>(
                        () => engine.Get(ColumnFamily.Data, "f5"u8)).Table!);
                }

                Assert.Equal(expected, engine.Walk());
                Assert.Equal(["m=v"], engine.Walk(family: ColumnFamily.Meta));
            }

            using RocksDbEngine again = Open(folder);
            Assert.Equal(expected, again.Walk());
        }
    }

    [Theory]
    [InlineData(ColumnFamily.Data)]
    [InlineData(ColumnFamily.Aux)]
    public void DropTable_WithoutHardLinks_NamesAllKeysAndEmptiesTheFamily(ColumnFamily family)
    {
        using RocksDbEngine engine = OpenWithoutLinks(family);
        TableDamage table = Assert.Throws<EngineDamagedException>(() => engine.Get(family, "d"u8)).Table!;
        Assert.Empty(table.FirstKey);
        Assert.Equal(KeyBounds.AfterLast, table.LastKey);
        Assert.Contains("no hard links", Assert.Throws<EngineDamagedException>(
            () => engine.DropTable(table with { FirstKey = Bytes.Of("d"), LastKey = Bytes.Of("d") })).Message);

        engine.DropTable(table);

        Put(engine, "k", "new", family);
        Assert.Equal(["k=new"], engine.Walk(family: family));
        Assert.Empty(engine.DamagedTables);
    }

    [Fact]
    public void DropTable_WithoutHardLinks_KeepsTheGivenRowsThroughEveryCrash()
    {
        const ColumnFamily Meta = ColumnFamily.Meta;
        var images = new List<string>();
        using (RocksDbEngine engine = OpenWithoutLinks(Meta))
        {
            TableDamage table = Assert.Throws<EngineDamagedException>(() => engine.Get(Meta, "d"u8)).Table!;
            using IEngineBatch rows = engine.NewBatch();
            rows.DeleteRange(Meta, "a"u8, "z"u8);
            rows.Put(Meta, "c"u8, "kept"u8);
            engine.Write(rows, sync: true);
            engine.DropPassed = step => images.Add(CopyFolder(step));

            engine.DropTable(table, rows);

            Assert.Equal(["c=kept"], engine.Walk(family: Meta));
            Assert.Empty(engine.DamagedTables);
        }

        Assert.Equal(["made", "dropped"], images.Select(Path.GetFileName));
        foreach (string folder in images.Append(Folder))
        {
            using RocksDbEngine again = Open(folder);
            Assert.Equal("kept"u8.ToArray(), again.Get(Meta, "c"u8));
        }
    }

    /// <summary>RocksDB would replay what follows, and the applied index in it says that nothing is missing.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Open_AnOlderLogIsMissingOrShorter_NothingBehindTheHoleIsTaken(bool isMissing)
    {
        using RocksDbEngine engine = Open(Folder);
        for (int i = 0; i < 60; i++)
        {
            Put(engine, $"k{i:D2}", new string('v', 100));
            if (i % 20 == 10)
            {
                // Each flush of another family begins a new log, which pins the ones before.
                Put(engine, $"m{i}", "v", ColumnFamily.Meta);
                engine.FlushFamily(ColumnFamily.Meta);
            }
        }

        string image = CopyFolder("logs");
        string log = Directory.GetFiles(image, "*.log").Order(StringComparer.Ordinal).ElementAt(1);
        if (isMissing)
        {
            File.Delete(log);
        }
        else
        {
            File.WriteAllBytes(log, File.ReadAllBytes(log)[..^60]);
        }

        // Tables of the other family are newer than the hole, so this is no state that ever was.
        EngineLogDamagedException e = Assert.Throws<EngineLogDamagedException>(() => Open(image));
        Assert.Contains("Corruption", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Open_FolderOfRocksDb783AfterAKill_HoldsEverything()
    {
        using (Stream packed = GetType().Assembly.GetManifestResourceStream("rocksdb-7.8.3.zip")!)
        {
            ZipFile.ExtractToDirectory(packed, Folder);
        }

        for (int open = 0; open < 2; open++)
        {
            using RocksDbEngine engine = Open(Folder);
            string[] expected =
            [
                .. Enumerable.Range(10, 40).Concat(Enumerable.Range(60, 40)).Select(static i => $"k{i:D3}=flushed {i}"),
                "k105=ingested",
                .. Enumerable.Range(120, 80).Select(static i => $"k{i:D3}=flushed {i}"),
                .. Enumerable.Range(200, 20).Select(static i => $"k{i:D3}=in the log {i}"),
            ];
            Assert.Equal(expected, engine.Walk());
            Assert.Equal(["n=219"], engine.Walk(family: ColumnFamily.Meta));
            Assert.Equal(["k001=aux"], engine.Walk(family: ColumnFamily.Aux));
        }
    }

    private static void Break(string file, string what)
    {
        switch (what)
        {
            case "missing":
                File.Delete(file);
                break;
            case "short":
                File.WriteAllBytes(file, File.ReadAllBytes(file)[..^100]);
                break;
            case "unsorted":
                // RocksDB then speaks of properties that are out of order, and of no file.
                byte[] table = File.ReadAllBytes(file);
                table[table.AsSpan().IndexOf("data.size"u8)] = (byte)'z';
                File.WriteAllBytes(file, table);
                break;
            default:
                byte[] bytes = File.ReadAllBytes(file);
                bytes[^1] ^= 1;
                File.WriteAllBytes(file, bytes);
                break;
        }
    }

    private static void Damage(
        RocksDbEngine engine,
        string letter,
        Action<FileStream> seek,
        ColumnFamily family = ColumnFamily.Data,
        string? last = null)
    {
        string file = engine.FindTable(
            family, Bytes.Of(last is null ? $"{letter}0" : letter), Bytes.Of(last ?? $"{letter}9"));
        string folder = engine.Folder();
        using FileStream stream = File.Open(
            Path.Combine(folder, file), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        seek(stream);
        int old = stream.ReadByte();
        stream.Position--;
        stream.WriteByte((byte)(old ^ 1));
    }

    /// <summary>Ten keys a table, each table of one letter.</summary>
    private void FillTables(RocksDbEngine engine, string letters, bool ingested = false)
    {
        foreach (char letter in letters)
        {
            string[] keys = [.. Enumerable.Range(0, 10).Select(i => $"{letter}{i}")];
            if (!ingested)
            {
                Array.ForEach(keys, key => Put(engine, key, "old"));
                engine.Flush();
                continue;
            }

            string path = Path.Combine(_root, $"table-{letter}");
            using (IEngineTableWriter writer = engine.NewTableWriter(path))
            {
                Array.ForEach(keys, key => writer.Put(Bytes.Of(key), "old"u8));
                writer.Finish();
            }

            engine.IngestTable(ColumnFamily.Data, path);
        }
    }

    private static void Put(RocksDbEngine engine, string key, string value, ColumnFamily family = ColumnFamily.Data)
    {
        using IEngineBatch batch = engine.NewBatch();
        batch.Put(family, Bytes.Of(key), Bytes.Of(value));
        engine.Write(batch, sync: false);
    }

    private static T WaitFor<T>(Func<T> look, Predicate<T> isThere)
    {
        T seen = default!;
        Wait.Until(() => isThere(seen = look()));
        return seen;
    }

    /// <summary>Hardly a block is cached, so that damage shows when it is done before the first read.</summary>
    private static RocksDbEngine Open(string folder) =>
        RocksDbEngine.Open(new RocksDbEngineOptions { Folder = folder, CreateIfMissing = true, BlockCacheBytes = 1 });

    /// <summary>The family has a sound table with the key c, and a corrupt one with d.</summary>
    private RocksDbEngine OpenWithoutLinks(ColumnFamily family)
    {
        var engine = RocksDbEngine.Open(new RocksDbEngineOptions
        {
            Folder = Folder,
            CreateIfMissing = true,
            BlockCacheBytes = 1,
            UsesHardLinks = false,
        });
        foreach (string key in (string[])["c", "d"])
        {
            Put(engine, key, "old", family);
            engine.Flush();
        }

        Damage(engine, "d", stream => stream.Position = 3, family, last: "d");
        return engine;
    }

    private int TableCount() => Directory.GetFiles(Folder, "*.sst").Length;

    private string CopyFolder(string name)
    {
        string image = Path.Combine(_root, name);
        foreach (string file in Directory.GetFiles(Folder, "*", SearchOption.AllDirectories)
            .Where(static file => Path.GetFileName(file) != "LOCK"))
        {
            string copy = Path.Combine(image, Path.GetRelativePath(Folder, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        return image;
    }
}
