using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Store.Lives;
using Kv.Store.Meta;
using Kv.Store.Tests.Loops;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Lives;

/// <summary>
/// What a store knows of itself is damaged: it loses no more than it must, and never guesses (Damage law).
/// </summary>
public sealed class MetaRescueTests
{
    [Fact]
    public void Outcomes_AreDamaged_RegionIsMadeAnew()
    {
        using var group = new StoreGroup(3);
        Fill(group);
        string? told = DamageAndRescue(group, 3, [(byte)'O'], [(byte)'O', 0xff]);
        Assert.Contains("writes to regions was corrupt: 2", told, StringComparison.Ordinal);
        Assert.Empty(Stopped(group, 3));
        Assert.True(group.PassUntil(
            () => group[3].Engine.Get(ColumnFamily.Meta, MetaKeys.DataDamage(new RegionId(2))) is null, 20_000));
        group.Pass(1_000);
        Assert.Equal(group[1].Store!.HashRegions()[0].Hash, group[3].Store!.HashRegions()[0].Hash);
    }

    [Fact]
    public void AppliedState_IsDamaged_RegionIsMadeAnew()
    {
        using var group = new StoreGroup(3);
        Fill(group);
        DamageAndRescue(group, 3, MetaKeys.Applied(new RegionId(2)), MetaKeys.Applied(new RegionId(2)));
        Assert.Empty(Stopped(group, 3));
        Assert.True(group.PassUntil(
            () => group[3].Engine.Get(ColumnFamily.Meta, MetaKeys.DataDamage(new RegionId(2))) is null, 20_000));
    }

    [Fact]
    public void RegionRecords_AreDamaged_NobodyThereVotes()
    {
        using var group = new StoreGroup(3, regions: 3);
        Fill(group);
        string? told = DamageAndRescue(
            group, 3, MetaKeys.Region(new RegionId(3)), MetaKeys.Region(new RegionId(3)));
        Assert.Contains("knew of its peers was corrupt (R)", told, StringComparison.Ordinal);
        Assert.Equal([2UL, 4UL], Stopped(group, 3).Keys.Order());

        // The third region is not known any more, but what its peer has promised still lies in the log.
        Assert.Null(group[3].Failure);
        Assert.NotNull(group[3].Log!.Find(3));
        Assert.NotNull(Quarantine.ReasonOf(group[3].Engine, new RegionId(3)));
    }

    [Fact]
    public void Incarnation_ThatAnotherStoreRemembers_IsCorrupt_TheStoreKeepsItsVote()
    {
        using var group = new StoreGroup(2);
        group[2].Kill();
        group[2].Start();
        Fill(group);

        DamageAndRescue(group, 2, MetaKeys.Life(new Incarnation(2)), [(byte)'L', 0xff]);
        group.Pass(2_000);

        Assert.Null(group[2].Failure);
        Assert.Empty(Stopped(group, 2));
    }

    /// <summary>They still show whether the directory is an older copy.</summary>
    [Fact]
    public void Incarnations_BehindACorruptOne_AreKept()
    {
        using var group = new StoreGroup(2);
        group.Restart(2);
        group.Restart(2);
        byte[][] rows = [.. Enumerable.Range(1, 3).Select(start => MetaKeys.Life(new Incarnation((ulong)start)))];

        DamageAndRescue(group, 2, rows[1], rows[1]);

        Assert.Equal([false, false, true], rows.Select(row => group[2].Engine.Get(ColumnFamily.Meta, row) is not null));
    }

    /// <summary>A compaction finds such a table, and would end the store again after every start.</summary>
    [Fact]
    public void CorruptTable_ThatNoReadMeets_IsRemovedByOneStart()
    {
        using var group = new StoreGroup(3);
        Fill(group);
        group[3].Kill();
        group[3].EngineDisk.Damage(ColumnFamily.Meta, "z"u8, "z"u8);
        using (MemoryEngine engine = MemoryEngine.Open(group[3].EngineDisk))
        {
            var met = Assert.Throws<EngineDamagedException>(() => engine.Get(ColumnFamily.Meta, "z"u8));
            MetaRescue.Suspect(engine, met.Table!.File);
        }

        using MemoryEngine started = MemoryEngine.Open(group[3].EngineDisk);

        Assert.NotNull(MetaRescue.Run(started));
        Assert.Null(started.Get(ColumnFamily.Meta, "z"u8));
        Assert.Null(MetaRescue.Run(started));
    }

    [Fact]
    public void Identity_IsDamaged_NothingIsGuessed()
    {
        using var group = new StoreGroup(1);
        Fill(group);
        group[1].Kill();
        using (MemoryEngine engine = MemoryEngine.Open(group[1].EngineDisk))
        {
            using IEngineBatch batch = engine.NewBatch();
            batch.Put(ColumnFamily.Meta, "I"u8, [1]);
            engine.Write(batch, sync: true);
        }

        group[1].EngineDisk.Damage(ColumnFamily.Meta, "I"u8, "I"u8);
        using MemoryEngine damaged = MemoryEngine.Open(group[1].EngineDisk);
        Assert.Throws<EngineDamagedException>(() => MetaRescue.Run(damaged));
        Assert.NotNull(damaged.Get(ColumnFamily.Meta, MetaKeys.Region(new RegionId(2))));
    }

    [Fact]
    public void Outcomes_AreDamagedOnAStoreAlone_RepeatedWritesAreRefusedNotDoneTwice()
    {
        using var group = new StoreGroup(1);
        Fill(group);
        AppliedState before = AppliedState.Read(
            group[1].Engine.Get(ColumnFamily.Meta, MetaKeys.Applied(new RegionId(2))));
        DamageAndRescue(group, 1, [(byte)'O'], [(byte)'O', 0xff]);
        AppliedState after = AppliedState.Read(
            group[1].Engine.Get(ColumnFamily.Meta, MetaKeys.Applied(new RegionId(2))));
        Assert.True(after.Floor >= before.RegionTime);
        group.AwaitLeader();
        Assert.Equal("v3", ReadA(group, "a3"));
    }

    [Fact]
    public void NothingIsDamaged_NothingIsWritten()
    {
        using var group = new StoreGroup(1);
        Fill(group);
        Assert.Null(MetaRescue.Run(group[1].Engine));
    }

    private static string? DamageAndRescue(StoreGroup group, ulong store, byte[] first, byte[] last)
    {
        group[store].Kill();
        group[store].EngineDisk.Damage(ColumnFamily.Meta, first, last);
        string? told;
        using (MemoryEngine engine = MemoryEngine.Open(group[store].EngineDisk))
        {
            MetaRescue.Suspect(engine, table: "");
            told = MetaRescue.Run(engine);
            Assert.Empty(engine.DamagedTables);
        }

        group[store].Start();
        group.Pass(100);
        return told;
    }

    private static void Fill(StoreGroup group)
    {
        ulong leader = group.AwaitLeader();
        for (int i = 0; i < 10; i++)
        {
            group.Put(leader, $"a{i}", $"v{i}");
            group.Pass(100);
        }

        group.Pass(2_500);
    }

    private static string? ReadA(StoreGroup group, string key)
    {
        StoreGroup.Answer read = group.Get(1, key);
        group.Pass(500);
        return read.Value;
    }

    private static Dictionary<ulong, string> Stopped(StoreGroup group, ulong store)
    {
        StoreStatus? status = null;
        group[store].Store!.Describe(told => status = told);
        group[store].Store!.Pumps[0].RunOnce();
        return status!.Stopped.ToDictionary(static one => one.Item1, static one => one.Item2);
    }
}
