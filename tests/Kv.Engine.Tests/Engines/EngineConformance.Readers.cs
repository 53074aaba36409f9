// The part of the suite about what may happen beside an open snapshot or iterator: it keeps its rows, or it throws
// (Drop law). docs/internals/engine.md lists the same changes.
namespace Kv.Engine.Tests.Engines;

public abstract partial class EngineConformance
{
    public enum Change
    {
        Overwrite,
        Delete,
        DeleteRange,
        CollectBlobs,
        IngestOverRows,
        IngestBesideRows,
        DropFile,
        DropFamily,
        DropInAnotherFamily,
    }

    public static TheoryData<Change> Changes => [.. Enum.GetValues<Change>()];

    [Theory]
    [MemberData(nameof(Changes))]
    public void OpenReaders_AnyChange_KeepTheirRowsOrThrow(Change change)
    {
        using EngineHarness h = NewHarness();
        if (change == Change.CollectBlobs)
        {
            h.UseBlobFiles();
        }

        ColumnFamily family = change == Change.DropInAnotherFamily ? ColumnFamily.Aux : ColumnFamily.Data;
        bool isIngested = change is Change.DropFile or Change.IngestBesideRows;
        FillTables(h, isIngested);
        FillTables(h, isIngested, ColumnFamily.Aux);
        using IEngineSnapshot snapshot = h.Engine.Snapshot();
        IEngineIterator[] iterators =
        [
            h.Engine.Open(), h.Engine.Open("a", "z"), h.Engine.Walk(ColumnFamily.Data, default, null),
            snapshot.Open("a", "z"), snapshot.Walk(ColumnFamily.Data, default, null),
        ];
        if (change != Change.DropFamily)
        {
            // In level 0 a seek pins a block of every table, which would hide the corruption.
            Array.ForEach(iterators, static rows => rows.SeekToFirst());
        }

        Make(change, h, family);
        h.Engine.Flush();
        h.Compact();

        iterators = [.. iterators, snapshot.Open("a", "z"), snapshot.Walk(ColumnFamily.Data, default, null)];
        if (change >= Change.DropFile)
        {
            AssertEnded(snapshot, iterators);
            using IEngineSnapshot newer = h.Engine.Snapshot();
            Assert.Equal(RowsOf("eg"), newer.Walk(family: family));
        }
        else
        {
            Assert.NotEqual(RowsOf("efg"), h.Engine.Walk());
            Assert.Equal(("old", null), (Read(snapshot, "f2"), Read(snapshot, "h")));
            Assert.All(iterators, static rows => Assert.Equal(RowsOf("efg"), ReadAll(rows)));
        }

        Array.ForEach(iterators, static rows => rows.Dispose());
    }

    [Fact]
    public void DropTable_DuringAReadOfASnapshot_ThatReadThrows()
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested: true);
        using IEngineSnapshot snapshot = h.Engine.Snapshot();

        Assert.Throws<TableDroppedException>(() => snapshot.TryRead(
            ColumnFamily.Data, "e1"u8, h, static (_, h) => Make(Change.DropFile, h, ColumnFamily.Data)));
    }

    [Fact]
    public void DropTable_IteratorsForEstimates_Throw()
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested: true);
        using IEngineIterator keys = h.Engine.WalkKeys(Bytes.Of("a"), Bytes.Of("z"));
        using IEngineIterator unflushed = h.Engine.WalkUnflushed(Bytes.Of("a"), Bytes.Of("z"));

        Make(Change.DropFile, h, ColumnFamily.Data);

        Assert.Throws<TableDroppedException>(keys.SeekToFirst);
        Assert.Throws<TableDroppedException>(unflushed.SeekToFirst);
    }

    private static void Make(Change change, EngineHarness h, ColumnFamily family)
    {
        switch (change)
        {
            case Change.Overwrite or Change.CollectBlobs:
                h.Put("f2", "new");
                h.Put("h", "new");
                break;
            case Change.Delete:
                h.Write(static batch => batch.Delete(ColumnFamily.Data, "f2"u8));
                break;
            case Change.DeleteRange:
                h.Write(static batch => batch.DeleteRange(ColumnFamily.Data, "e2"u8, "z"u8));
                break;
            case Change.IngestOverRows:
                h.Engine.IngestTable(family, WriteTable(h, static table => table.DeleteRange("a"u8, "z"u8)));
                break;
            case Change.IngestBesideRows:
                h.Engine.IngestTable(family, WriteTable(h, static table => table.Put("h"u8, "new"u8)));
                break;
            default:
                h.Damage("f1", "f3", family);
                h.Engine.DropTable(Assert.Throws<EngineDamagedException>(() => h.Engine.Get(family, "f2"u8)).Table!);
                break;
        }
    }

    private static void AssertEnded(IEngineSnapshot snapshot, IEngineIterator[] iterators)
    {
        Assert.Throws<TableDroppedException>(() => Read(snapshot, "f2"));
        Assert.Throws<TableDroppedException>(() => snapshot.Get(ColumnFamily.Meta, "m"u8));
        Assert.Throws<TableDroppedException>(
            () => snapshot.TryRead(ColumnFamily.Data, "e1"u8, 0, static (_, _) => Assert.Fail("read")));
        foreach (IEngineIterator rows in iterators)
        {
            Action[] moves =
            [
                rows.Next, rows.Prev, rows.SeekToFirst, rows.SeekToLast, () => rows.Seek("g"u8),
                () => rows.SeekForPrev("f"u8),
            ];
            Assert.All(moves, static move => Assert.Throws<TableDroppedException>(move));
            Assert.False(rows.Valid);
        }
    }

    private static string? Read(IEngineSnapshot snapshot, string key) =>
        snapshot.Get(ColumnFamily.Data, Bytes.Of(key)) is { } value ? Bytes.Text(value) : null;

    private static List<string> RowsOf(string letters) =>
        [.. letters.SelectMany(static letter => "123".Select(digit => $"{letter}{digit}=old"))];

    private static List<string> ReadAll(IEngineIterator rows)
    {
        var found = new List<string>();
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            found.Add($"{Bytes.Text(rows.Key)}={Bytes.Text(rows.Value)}");
        }

        return found;
    }
}
