// The part of the suite about damaged tables: named by every read that needs one, in nobody else's way, and taken out.
// Each letter below lies in a table of its own.
using Kv.Base;

namespace Kv.Engine.Tests.Engines;

public abstract partial class EngineConformance
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Damage_EveryReadThatNeedsTheTable_NamesItAndGivesNothing(bool ingested)
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested);
        h.Damage("f1", "f3");

        AssertDamaged(() => h.Engine.Get(ColumnFamily.Data, "f2"u8));
        AssertDamaged(() => h.Engine.TryRead(ColumnFamily.Data, "f1"u8, 0, static (_, _) => Assert.Fail("read")));
        using IEngineSnapshot snapshot = h.Engine.Snapshot();
        AssertDamaged(() => snapshot.Get(ColumnFamily.Data, "f3"u8));
        AssertDamaged(() => h.Engine.Walk());
        AssertDamaged(() => h.Engine.WalkBack());
        AssertDamaged(() => snapshot.Walk("e", "g"));
        foreach (IEngineReader reader in (IEngineReader[])[h.Engine, snapshot])
        {
            using IEngineIterator walk = reader.Walk(ColumnFamily.Data, default, null);
            AssertDamaged(() => walk.Seek("f2"u8));
            AssertDamaged(() => walk.SeekForPrev("f2"u8));
            Assert.False(walk.Valid);
        }

        TableDamage table = Assert.Single(h.Engine.DamagedTables);
        Assert.Equal((ColumnFamily.Data, "f1", "f3"), Describe(table));
        Assert.DoesNotContain('\n', table.Reason);
    }

    [Fact]
    public void Damage_EverythingElsewhere_CanBeReadAndWritten()
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested: true);
        h.Damage("f1", "f3");
        AssertDamaged(() => h.Engine.Get(ColumnFamily.Data, "f2"u8));

        using IEngineIterator moves = h.Engine.Open();
        moves.Seek("e3"u8);
        Assert.True(moves.Valid);
        AssertDamaged(moves.Next);
        Assert.False(moves.Valid);
        moves.Seek("g1"u8);
        Assert.True(moves.Valid);
        AssertDamaged(moves.Prev);
        Assert.False(moves.Valid);

        Assert.Equal(["e1=old", "e2=old", "e3=old"], h.Engine.Walk("e", "f"));
        Assert.Equal(["g3=old", "g2=old"], h.Engine.WalkBack("g2"));
        h.Put("a", "new");
        h.Write(b => b.Delete(ColumnFamily.Data, "g2"u8), sync: true);
        h.Engine.Flush();
        h.Engine.IngestTable(ColumnFamily.Data, WriteTable(h, t => t.Put("h"u8, "new"u8)));
        Assert.Equal(["a=new", "e1=old", "e2=old", "e3=old"], h.Engine.Walk("", "f"));
        Assert.Equal(["g1=old", "g3=old", "h=new"], h.Engine.Walk("g"));
        Assert.Single(h.Engine.DamagedTables);
    }

    [Fact]
    public void Damage_EngineOpenedAgain_IsThereAndFoundAgain()
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested: true);
        h.Damage("f1", "f3");
        h.Restart();

        Assert.Empty(h.Engine.DamagedTables);
        AssertDamaged(() => h.Engine.Get(ColumnFamily.Data, "f2"u8));
        Assert.Single(h.Engine.DamagedTables);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DropTable_DamagedTable_IsGoneForGoodAndNothingElse(bool ingested)
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested);
        h.Put("d", "unsynced");
        h.Put("f2", "aux", ColumnFamily.Aux);
        h.Damage("f1", "f3");
        AssertDamaged(() => h.Engine.Get(ColumnFamily.Data, "f2"u8));

        TableDamage table = Assert.Single(h.Engine.DamagedTables);
        h.Engine.DropTable(table);
        h.NoteDurable();

        string[] left = ["d=unsynced", "e1=old", "e2=old", "e3=old", "g1=old", "g2=old", "g3=old"];
        Assert.Empty(h.Engine.DamagedTables);
        Assert.Equal(left, h.Engine.Walk());
        h.Engine.DropTable(table);
        h.PowerCut(new DeterministicRandom(1));
        Assert.Equal(left, h.Engine.Walk());
        Assert.Equal(left.Reverse(), h.Engine.WalkBack());
        Assert.Equal(["f2=aux"], h.Engine.Walk(family: ColumnFamily.Aux));

        h.Put("f2", "again");
        h.Engine.Flush();
        h.Restart();
        Assert.Equal("again", h.Text("f2"));
        Assert.Equal(8, h.Engine.Walk().Count);
    }

    [Theory]
    [InlineData(ColumnFamily.Data)]
    [InlineData(ColumnFamily.Aux)]
    [InlineData(ColumnFamily.Meta)]
    public void DropTable_OneAfterTheOther_EachGoes(ColumnFamily family)
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested: false, family);
        foreach (char letter in "egf")
        {
            h.Damage($"{letter}1", $"{letter}3", family);
            EngineDamagedException e = Assert.Throws<EngineDamagedException>(
                () => h.Engine.Get(family, Bytes.Of($"{letter}2")));
            h.Engine.DropTable(e.Table!);
            Assert.Empty(h.Engine.Walk($"{letter}", $"{letter}~", family));

            // What was walked over is in memory; damage shows when it is read anew.
            h.Restart();
        }

        Assert.Empty(h.Engine.Walk(family: family));
        h.Put("k", "v", family);
        h.Restart();
        Assert.Equal(["k=v"], h.Engine.Walk(family: family));
    }

    [Fact]
    public void DropTable_BatchFromBefore_IsWritten()
    {
        using EngineHarness h = NewHarness();
        FillTables(h, ingested: false);
        IEngineBatch batch = h.Engine.NewBatch();
        batch.Put(ColumnFamily.Data, "f2"u8, "new"u8);
        batch.Delete(ColumnFamily.Data, "e1"u8);
        batch.DeleteRange(ColumnFamily.Data, "g2"u8, "h"u8);
        batch.Put(ColumnFamily.Meta, "m"u8, "new"u8);
        batch.Put(ColumnFamily.Aux, ""u8, ""u8);
        h.Damage("f1", "f3");
        EngineDamagedException e = Assert.Throws<EngineDamagedException>(
            () => h.Engine.Get(ColumnFamily.Data, "f2"u8));
        h.Engine.DropTable(e.Table!);

        h.Engine.Write(batch, sync: false);
        Assert.Equal(["e2=old", "e3=old", "f2=new", "g1=old"], h.Engine.Walk());
        Assert.Equal(["m=new"], h.Engine.Walk(family: ColumnFamily.Meta));
        Assert.Equal(["="], h.Engine.Walk(family: ColumnFamily.Aux));

        batch.Clear();
        batch.Put(ColumnFamily.Data, "i"u8, "new"u8);
        h.Engine.Write(batch, sync: true);
        batch.Dispose();
        h.Restart();
        Assert.Equal(["e2=old", "e3=old", "f2=new", "g1=old", "i=new"], h.Engine.Walk());
    }

    private static void FillTables(EngineHarness h, bool ingested, ColumnFamily family = ColumnFamily.Data)
    {
        foreach (char letter in "efg")
        {
            string[] keys = [$"{letter}1", $"{letter}2", $"{letter}3"];
            if (ingested)
            {
                h.Engine.IngestTable(family, WriteTable(
                    h, t => Array.ForEach(keys, key => t.Put(Bytes.Of(key), "old"u8))));
                continue;
            }

            Array.ForEach(keys, key => h.Put(key, "old", family));
            h.Engine.Flush();
        }
    }

    private static void AssertDamaged(Action read)
    {
        EngineDamagedException e = Assert.Throws<EngineDamagedException>(read);
        Assert.Contains("Corruption", e.Message, StringComparison.Ordinal);
        Assert.Equal((ColumnFamily.Data, "f1", "f3"), Describe(e.Table!));
    }

    private static (ColumnFamily Family, string First, string Last) Describe(TableDamage table) =>
        (table.Family, Bytes.Text(table.FirstKey), Bytes.Text(table.LastKey));
}
