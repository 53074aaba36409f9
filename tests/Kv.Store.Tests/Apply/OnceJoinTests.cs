using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Store.Apply;
using Kv.Store.Meta;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Apply;

/// <summary>Outcomes of two regions that become one (Once law, Merge law).</summary>
public sealed class OnceJoinTests
{
    private const long BytesMax = 1_000_000;

    private static readonly RegionDescriptor Source = Region(8, 0x80, 0xFF);
    private static readonly RegionDescriptor Target = Region(7, 0x01, 0x80);
    private static readonly RegionDescriptor Joined = Region(7, 0x01, 0xFF);

    private readonly MemoryEngine _engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));

    /// <summary>
    /// Whatever either region would have said of a retry, the joined one says, now and after a start.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Join_OfRandomTables_AnswersEveryRetryAsBefore(ulong seed)
    {
        var random = new DeterministicRandom(seed);
        List<(CommandIdentity Identity, byte[] Key, ulong Revision)> all = [];
        foreach (RegionDescriptor region in (RegionDescriptor[])[Target, Source])
        {
            all.AddRange(Fill(region, random));
        }

        ulong floor = (ulong)random.Next(100, 120);
        Dictionary<SessionId, ulong> marks = all.GroupBy(write => write.Identity.Session)
            .ToDictionary(writes => writes.Key, writes => writes.Max(write => write.Identity.LowestUnacknowledged));
        using var batch = new ApplyBatch(_engine, StoreOptions.Default.ApplyBytesMax);
        OnceTable? Known(RegionDescriptor region) =>
            seed % 2 == 0 ? OnceTable.Load(_engine, region, BytesMax, floor) : null;
        (OnceTable joined, ulong floorAfter) = OnceTable.Join(
            batch, (Source, Known(Source), null), (Joined, Known(Target), null), new LogIndex(500), BytesMax, floor);
        Assert.Equal(floor, floorAfter);
        batch.Write();

        OnceTable table = OnceTable.Load(_engine, Joined, BytesMax, floor);
        Assert.Equal(
            (table.Bytes, table.OutcomeCount, table.RowCount), (joined.Bytes, joined.OutcomeCount, joined.RowCount));
        int duplicates = 0;
        foreach ((CommandIdentity identity, byte[] key, ulong revision) in all)
        {
            OnceVerdict verdict = table.Check(identity, key, floor, out ulong found, out _);
            OnceVerdict expected = identity.Stamp < floor ? OnceVerdict.BelowFloor
                : identity.Sequence < marks[identity.Session] ? OnceVerdict.BelowMark
                : OnceVerdict.Duplicate;
            Assert.Equal(expected, verdict);
            Assert.Equal(verdict == OnceVerdict.Duplicate ? revision : 0, found);
            duplicates += verdict == OnceVerdict.Duplicate ? 1 : 0;
        }

        Assert.InRange(duplicates, 10, all.Count - 10);
    }

    /// <summary>Once law: every part answers for its range, whether the table was in memory or not.</summary>
    [Theory]
    [InlineData(5, true)]
    [InlineData(6, false)]
    public void Split_OfARandomTable_LeavesEveryPartWhatItIsAskedFor(ulong seed, bool isKnown)
    {
        var random = new DeterministicRandom(seed);
        byte[] middle = [Joined.Start[0], 128];
        RegionDescriptor[] parts =
        [
            new(Joined.Id, Joined.Start, middle, Epoch.First, Joined.Peers),
            new(new RegionId(77), middle, Joined.End, Epoch.First, Joined.Peers),
        ];
        List<(CommandIdentity Identity, byte[] Key, ulong Revision)> all = Fill(Joined, random);
        OnceTable? whole = isKnown ? OnceTable.Load(_engine, Joined, BytesMax, floor: 0) : null;
        using var batch = new ApplyBatch(_engine, StoreOptions.Default.ApplyBytesMax);
        IReadOnlyList<OnceTable> tables = OnceTable.Split(batch, whole, tail: null, parts, BytesMax, floor: 0);
        batch.Write();

        for (int i = 0; i < parts.Length; i++)
        {
            OnceTable loaded = OnceTable.Load(_engine, parts[i], BytesMax, floor: 0);
            Assert.Equal(
                (loaded.Bytes, loaded.OutcomeCount, loaded.RowCount),
                (tables[i].Bytes, tables[i].OutcomeCount, tables[i].RowCount));
            int duplicates = 0;
            foreach ((CommandIdentity identity, byte[] key, ulong revision) in all.Where(w => parts[i].Contains(w.Key)))
            {
                if (loaded.Check(identity, key, 0, out ulong found, out _) == OnceVerdict.Duplicate)
                {
                    Assert.Equal(revision, found);
                    duplicates++;
                }
            }

            Assert.Equal(loaded.OutcomeCount, duplicates);
            Assert.InRange(duplicates, 1, all.Count);
        }
    }

    [Fact]
    public void Join_OfMoreThanTheBound_RaisesTheFloor()
    {
        var random = new DeterministicRandom(9);
        Fill(Target, random);
        Fill(Source, random);
        using var batch = new ApplyBatch(_engine, StoreOptions.Default.ApplyBytesMax);

        (_, ulong floor) = OnceTable.Join(
            batch, (Source, null, null), (Joined, null, null), new LogIndex(500), bytesMax: 2_000, floor: 0);
        batch.Write();

        Assert.True(floor > 0);
        Assert.InRange(OnceTable.Load(_engine, Joined, 2_000, floor).Bytes, 0, 2_000);
    }

    [Fact]
    public void Join_OfARegionWithoutOutcomes_LeavesNoRow()
    {
        using var batch = new ApplyBatch(_engine, StoreOptions.Default.ApplyBytesMax);
        OnceTable.Join(batch, (Source, null, null), (Joined, null, null), new LogIndex(500), BytesMax, floor: 0);
        Assert.Equal(0, batch.Count);
    }

    private static RegionDescriptor Region(ulong id, byte start, byte end) => new(
        new RegionId(id), [start], [end], Epoch.First,
        [new PeerDescriptor(new PeerId(id * 10), new StoreId(1), default)]);

    /// <summary>Writes of five sessions, as the region's log would have decided them.</summary>
    private List<(CommandIdentity Identity, byte[] Key, ulong Revision)> Fill(
        RegionDescriptor region, DeterministicRandom random)
    {
        var writes = new List<(CommandIdentity, byte[], ulong)>();
        var table = new OnceTable(region, BytesMax);
        ulong[] sequences = new ulong[5];
        for (ulong index = 10; index < 70; index++)
        {
            using IEngineBatch batch = _engine.NewBatch();
            int session = random.Next(sequences.Length);

            // Sequences are a client's own: one region sees the odd ones, the other the even ones.
            ulong sequence = sequences[session] += 2;
            sequence += region.Id.Value % 2;
            ulong lowest = random.Chance(0.1) && sequence > 12 ? sequence - 10 : 0;
            var identity = new CommandIdentity(
                new SessionId(1, (ulong)session), sequence, 90 + (ulong)random.Next(60), lowest);
            byte[] key = [region.Start[0], (byte)random.Next(256)];
            if (table.Check(identity, key, floor: 0, out _, out _) == OnceVerdict.New)
            {
                table.Record(
                    identity, new LogIndex(index), key, key, revision: index * 10, endsBeforeLast: false,
                    result: random.Chance(0.3) ? [1, 2, 3] : null);
                writes.Add((identity, key, index * 10));
            }

            table.EndEntry(batch, 0, 0);
            _engine.Write(batch, sync: false);
        }

        using IEngineBatch state = _engine.NewBatch();
        state.Put(ColumnFamily.Meta, MetaKeys.Applied(region.Id), [1]);
        _engine.Write(state, sync: false);
        return writes;
    }
}
