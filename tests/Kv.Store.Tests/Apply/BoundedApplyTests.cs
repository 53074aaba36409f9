using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol.V1;
using Kv.Store.Apply;
using Kv.Store.Meta;
using Kv.Store.Watching;
using Kv.Testing.Files;
using static Kv.Store.Tests.Apply.ApplyRig;

namespace Kv.Store.Tests.Apply;

/// <summary>Apply takes bounded memory, and its result does not depend on the bound (Memory law).</summary>
public sealed class BoundedApplyTests
{
    private const int Bound = 64 << 10;

    private static readonly string Large = new('v', 20_000);

    /// <summary>The hashes are those of release 0.3.0.</summary>
    [Theory]
    [InlineData(1, "017EBCE408177526")]
    [InlineData(2, "56B65C14666258A1")]
    [InlineData(3, "CCD1D8A00876C330")]
    [InlineData(4, "4518AA0BFF7FCACC")]
    [Sweep(QuickRows = 1)]
    public void AnyBound_OnLeaderOrFollower_LeavesWhatTheEarlierReleaseLeft(ulong seed, string hash)
    {
        foreach (long bound in (long[])[1, 200, 1_000, 16 << 20])
        {
            foreach (IAwaitedResponse? caller in (IAwaitedResponse?[])[null, new FixedRoom(true), new FixedRoom(false)])
            {
                using MemoryEngine engine = MemoryEngine.Open(NewDisk());
                using var rig = new ApplyRig(engine, bound) { Caller = caller };
                Assert.Equal(hash, RandomEntries.Run(rig, seed));
            }
        }
    }

    [Fact]
    public void FailedConditions_OnAFollower_CopyNoValueAndKeepNoResponse()
    {
        using MemoryEngine engine = MemoryEngine.Open(NewDisk());
        using var rig = new ApplyRig(engine, Bound) { Caller = null };
        rig.Write(Put("c", new string('v', 1 << 20)));
        byte[][] commands = [.. Enumerable.Range(0, 600).Select(_ => rig.Command(PutIfAbsent("c", "x")))];

        long before = GC.GetAllocatedBytesForCurrentThread();
        List<CommandResult> results = rig.Apply(commands);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 8 << 20);
        Assert.All(results, static result => Assert.Null(result.Told));
    }

    [Fact]
    public void FailedCondition_WithoutRoom_OmitsTheValue()
    {
        using MemoryEngine engine = MemoryEngine.Open(NewDisk());
        using var rig = new ApplyRig(engine, Bound) { Caller = new FixedRoom(false) };
        ulong revision = rig.Write(Put("c", Large)).Revision;

        MutationResult result = Assert.Single(rig.Write(PutIfAbsent("c", "x")).Results);

        Assert.Equal(
            new MutationResult { Failed = true, Found = true, ValueDropped = true, Revision = revision }, result);
    }

    [Fact]
    public void AppendsToManyLargeValues_InAWriteOrATransaction_KeepEveryBatchSmall()
    {
        using MemoryEngine inner = MemoryEngine.Open(NewDisk());
        var engine = new ObservedEngine(inner);
        using var rig = new ApplyRig(engine, Bound);
        Mutation[] appends = Fill(rig, keys: 50);
        rig.Applier.Kept = new KeptChanges { Until = 1_000_000 };
        engine.OnWrite = static batch => Assert.InRange(batch.ByteCount, 0, 2 * Bound);

        rig.Apply(rig.Command([.. appends, .. appends]), rig.Step(StepKind.Hold, 1, appends));
        rig.Applier.Publish();
        Assert.All(rig.Applier.Handle.Holds!.All, static held => Assert.Empty(held.Marks.Holds[0].Stored));
        Assert.Null(rig.Applier.Changes!.Take()!.Block);
        rig.Apply(rig.Step(StepKind.Settle, 1));

        Assert.All(appends, append => Assert.StartsWith(Large + "+++ ", rig.Read(append.Key.ToStringUtf8())));
        Assert.DoesNotContain(rig.Dump(), static row => row.StartsWith("Data F0", StringComparison.Ordinal));
    }

    [Fact]
    public void WhileRowsAreCopied_ReadersAndEarlierReleasesSeeIt()
    {
        using MemoryEngine inner = MemoryEngine.Open(NewDisk());
        var engine = new ObservedEngine(inner);
        using var rig = new ApplyRig(engine, Bound);
        Mutation[] appends = Fill(rig, keys: 20);
        int before = rig.Applier.Handle.CopyCount;
        int partialCount = 0;
        engine.OnWrite = _ =>
        {
            int appended = appends.Count(
                one => rig.Read(one.Key.ToStringUtf8())!.Contains('+', StringComparison.Ordinal));
            if (appended > 0)
            {
                partialCount++;
                Assert.True(rig.Applier.Handle.WasCopiedSince(rig.Applier.Handle.CopyCount));
                Assert.True(Spill.IsCopying(inner));
                Assert.Throws<MalformedDataException>(
                    () => PeerRecord.Decode(inner.Get(ColumnFamily.Meta, MetaKeys.Spill(0))));
            }
        };

        rig.Write(appends);

        Assert.True(partialCount > 1);
        Assert.True(rig.Applier.Handle.WasCopiedSince(before));
        Assert.False(rig.Applier.Handle.WasCopiedSince(rig.Applier.Handle.CopyCount));
    }

    [Fact]
    public void Crash_AtEveryWriteOfALargeBatch_LeavesAllOfItOrNothing()
    {
        var states = new List<string>();
        for (int writes = 0; ; writes++)
        {
            SimEngineDisk disk = NewDisk();
            bool hasFailed = false;
            using (MemoryEngine engine = MemoryEngine.Open(disk))
            {
                using var rig = new ApplyRig(engine, Bound);
                Mutation[] appends = Fill(rig, keys: 12);
                disk.FailNext(MemoryEngineSite.Write, writes);
                try
                {
                    rig.ApplyOnly(rig.Command([DeleteRange("c00", "c02"), .. appends, Delete("c11")]));
                    rig.WriteBatchWithState();
                }
                catch (EngineException)
                {
                    hasFailed = true;
                }
            }

            disk.Heal();
            using MemoryEngine reopened = MemoryEngine.Open(disk);
            new Spill(reopened, Bound).Recover();
            using var reader = new ApplyRig(reopened);
            states.Add(string.Join('\n', reader.Dump()));
            if (!hasFailed)
            {
                break;
            }
        }

        Assert.Equal(2, states.Distinct().Count());
        Assert.InRange(states.IndexOf(states[^1]), 3, states.Count - 4);
    }

    /// <summary>The fixture of this format: the bytes that a crash of 0.4.0 leaves in the middle of a copy.</summary>
    [Fact]
    public void StagedBatch_InTheDocumentedLayout_IsFinishedAtTheStart()
    {
        using MemoryEngine engine = MemoryEngine.Open(NewDisk());
        using IEngineBatch batch = engine.NewBatch();
        Add(ColumnFamily.Meta, "520000000000000000", "F002");
        Add(ColumnFamily.Data, "0264", "DD");
        Add(ColumnFamily.Data, "F0000263", "01AA");
        Add(ColumnFamily.Data, "F0000264", "00");
        Add(ColumnFamily.Data, "F0010263", "01BB");
        engine.Write(batch, sync: true);

        new Spill(engine, Bound).Recover();

        using var reader = new ApplyRig(engine);
        Assert.Equal(["Data 0263 AA", "Aux 0263 BB"], reader.Dump());

        void Add(ColumnFamily family, string key, string value) =>
            batch.Put(family, Convert.FromHexString(key), Convert.FromHexString(value));
    }

    private static SimEngineDisk NewDisk() => new(new MemoryFileSystem());

    /// <summary>Puts large values, and returns an append for each.</summary>
    private static Mutation[] Fill(ApplyRig rig, int keys)
    {
        string[] names = [.. Enumerable.Range(0, keys).Select(static i => $"c{i:00}")];
        Array.ForEach(names, name => rig.Write(Put(name, Large)));
        return Array.ConvertAll(names, static name => Append(name, "+"));
    }
}
