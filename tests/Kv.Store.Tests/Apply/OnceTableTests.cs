using System.Text;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Store.Apply;
using Kv.Store.Meta;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Apply;

public sealed class OnceTableTests
{
    private static readonly RegionDescriptor Region = new(
        new RegionId(7), [0x01], [0xFF], Epoch.First,
        [new PeerDescriptor(new PeerId(70), new StoreId(1), default)]);
    private static readonly SessionId Session = new(1, 2);

    private readonly MemoryEngine _engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));

    [Fact]
    public void Check_SecondTime_IsDuplicateWithFirstRevision()
    {
        OnceTable table = NewTable();
        Record(table, index: 5, sequence: 1, stamp: 100, key: "a", revision: 42);

        OnceVerdict verdict = table.Check(Identity(1, 100), Bytes("a"), floor: 0, out ulong revision, out _);

        Assert.Equal(OnceVerdict.Duplicate, verdict);
        Assert.Equal(42UL, revision);
    }

    [Fact]
    public void Check_StampBelowFloor_IsRefusedEvenWhenNeverSeen()
    {
        OnceTable table = NewTable();

        Assert.Equal(OnceVerdict.BelowFloor, table.Check(Identity(1, 99), Bytes("a"), floor: 100, out _, out _));
        Assert.Equal(OnceVerdict.New, table.Check(Identity(1, 100), Bytes("a"), floor: 100, out _, out _));
    }

    [Fact]
    public void Check_BelowAcknowledgedMark_IsRefused()
    {
        OnceTable table = NewTable();
        Record(table, index: 5, sequence: 1, stamp: 100, key: "a", revision: 1);
        Record(table, index: 6, sequence: 2, stamp: 100, key: "a", revision: 2, lowest: 2);

        Assert.Equal(OnceVerdict.BelowMark, table.Check(Identity(1, 100), Bytes("a"), floor: 0, out _, out _));
        Assert.Equal(OnceVerdict.Duplicate, table.Check(Identity(2, 100), Bytes("a"), floor: 0, out _, out _));
    }

    [Fact]
    public void Check_PartOfABatchCutByASplit_IsDuplicateOnlyInsideTheSpan()
    {
        OnceTable table = NewTable();
        using IEngineBatch batch = _engine.NewBatch();
        table.Record(Identity(1, 100), new LogIndex(5), Bytes("c"), Bytes("m"), revision: 9);
        table.EndEntry(batch, 0, 0);

        Assert.Equal(OnceVerdict.Duplicate, table.Check(Identity(1, 100), Bytes("c"), 0, out _, out _));
        Assert.Equal(OnceVerdict.Duplicate, table.Check(Identity(1, 100), Bytes("h"), 0, out _, out _));
        Assert.Equal(OnceVerdict.Duplicate, table.Check(Identity(1, 100), Bytes("m"), 0, out _, out _));
        Assert.Equal(OnceVerdict.New, table.Check(Identity(1, 100), Bytes("n"), 0, out _, out _));
        Assert.Equal(OnceVerdict.New, table.Check(Identity(1, 100), Bytes("b"), 0, out _, out _));
    }

    [Fact]
    public void Check_PartBehindADeletedRange_IsNotCoveredByTheRangesEnd()
    {
        OnceTable table = NewTable();
        using IEngineBatch batch = _engine.NewBatch();
        table.Record(Identity(1, 100), new LogIndex(5), Bytes("c"), Bytes("m"), revision: 9, endsBeforeLast: true);
        table.EndEntry(batch, 0, 0);
        _engine.Write(batch, sync: false);

        foreach (OnceTable one in (OnceTable[])[table, OnceTable.Load(_engine, Region, 1_000_000, floor: 0)])
        {
            Assert.Equal(OnceVerdict.Duplicate, one.Check(Identity(1, 100), Bytes("c"), 0, out _, out _));
            Assert.Equal(OnceVerdict.Duplicate, one.Check(Identity(1, 100), Bytes("lz"), 0, out _, out _));
            Assert.Equal(OnceVerdict.New, one.Check(Identity(1, 100), Bytes("m"), 0, out _, out _));
        }
    }

    [Fact]
    public void Check_OutcomeWithAResult_TellsItAlsoWhenLoadedAgain()
    {
        OnceTable table = NewTable();
        using IEngineBatch batch = _engine.NewBatch();
        table.Record(Identity(1, 100), new LogIndex(5), Bytes("c"), Bytes("c"), revision: 9, result: [1, 2, 3]);
        table.Record(Identity(2, 100), new LogIndex(5), Bytes("c"), Bytes("d"), revision: 10);
        table.EndEntry(batch, 0, 0);
        _engine.Write(batch, sync: false);

        foreach (OnceTable one in (OnceTable[])[table, OnceTable.Load(_engine, Region, 1_000_000, floor: 0)])
        {
            one.Check(Identity(1, 100), Bytes("c"), 0, out ulong revision, out byte[]? result);
            Assert.Equal(9UL, revision);
            Assert.Equal([1, 2, 3], result);
            one.Check(Identity(2, 100), Bytes("c"), 0, out revision, out result);
            Assert.Equal(10UL, revision);
            Assert.Null(result);
            Assert.Equal(table.Bytes, one.Bytes);
        }
    }

    [Fact]
    public void EndEntry_AgeFloor_ForgetsOlderStampsAndTheirRows()
    {
        OnceTable table = NewTable();
        Record(table, index: 5, sequence: 1, stamp: 100, key: "a", revision: 1);
        Record(table, index: 6, sequence: 2, stamp: 200, key: "b", revision: 2);
        using IEngineBatch batch = _engine.NewBatch();

        ulong floor = table.EndEntry(batch, floor: 0, ageFloor: 150);
        _engine.Write(batch, sync: false);

        Assert.Equal(150UL, floor);
        Assert.Equal(1, table.OutcomeCount);
        Assert.Equal(OnceVerdict.BelowFloor, table.Check(Identity(1, 100), Bytes("a"), floor, out _, out _));
        Assert.Equal(OnceVerdict.Duplicate, table.Check(Identity(2, 200), Bytes("b"), floor, out _, out _));
        Assert.Equal([6UL], RowsOnDisk());
    }

    [Fact]
    public void EndEntry_OverByteBound_RaisesFloorUntilItFits()
    {
        OnceTable table = NewTable(bytesMax: 2_000);
        ulong floor = 0;
        for (ulong i = 1; i <= 100; i++)
        {
            using IEngineBatch batch = _engine.NewBatch();
            table.Record(Identity(i, 1_000 + i), new LogIndex(i), Bytes($"k{i}"), Bytes($"k{i}"), i);
            floor = table.EndEntry(batch, floor, 0);
            _engine.Write(batch, sync: false);
            Assert.True(table.Bytes <= 2_000, $"{table.Bytes} bytes at {i}");
        }

        Assert.True(floor > 1_000);
        Assert.Equal(OnceVerdict.Duplicate, table.Check(Identity(100, 1_100), Bytes("k100"), floor, out _, out _));
        Assert.Equal(OnceVerdict.BelowFloor, table.Check(Identity(1, 1_001), Bytes("k1"), floor, out _, out _));
    }

    [Fact]
    public void EndEntry_AllStampsEqualAndOverBound_StillMakesRoom()
    {
        OnceTable table = NewTable(bytesMax: 1_000);
        ulong floor = 0;
        for (ulong i = 1; i <= 50; i++)
        {
            using IEngineBatch batch = _engine.NewBatch();
            if (table.Check(Identity(i, 7), Bytes("k"), floor, out _, out _) == OnceVerdict.New)
            {
                table.Record(Identity(i, 7), new LogIndex(i), Bytes("k"), Bytes("k"), i);
            }

            floor = table.EndEntry(batch, floor, 0);
        }

        Assert.True(table.Bytes <= 1_000);
        Assert.Equal(8UL, floor);
    }

    /// <summary>
    /// A row outlives the sessions that were forgotten when others need it. When one of those comes back, only its
    /// newest row counts, also where an older one says a greater mark.
    /// </summary>
    [Fact]
    public void Load_SessionThatWasForgottenAndCameBack_HasTheMarkOfItsNewestRow()
    {
        OnceTable table = NewTable();
        var other = new SessionId(3, 4);
        using IEngineBatch batch = _engine.NewBatch();
        table.Record(Identity(100, 50, lowest: 100), new LogIndex(5), Bytes("a"), Bytes("a"), revision: 1);
        table.Record(new CommandIdentity(other, 1, 200, 0), new LogIndex(5), Bytes("b"), Bytes("b"), revision: 2);
        ulong floor = table.EndEntry(batch, floor: 0, ageFloor: 150);
        table.Record(Identity(1, 300, lowest: 1), new LogIndex(6), Bytes("a"), Bytes("a"), revision: 3);
        table.EndEntry(batch, floor, ageFloor: 150);
        _engine.Write(batch, sync: false);

        foreach (OnceTable one in (OnceTable[])[table, OnceTable.Load(_engine, Region, 1_000_000, floor)])
        {
            Assert.Equal((2, 2), (one.OutcomeCount, one.RowCount));
            Assert.Equal(OnceVerdict.Duplicate, one.Check(Identity(1, 300), Bytes("a"), floor, out _, out _));
            Assert.Equal(OnceVerdict.New, one.Check(Identity(2, 300), Bytes("a"), floor, out _, out _));
        }
    }

    /// <summary>
    /// A table loaded from meta must decide exactly as the one that was never unloaded (Once law): a peer that
    /// restarted and one that did not must answer alike, for ever.
    /// </summary>
    [Theory]
    [InlineData(1UL, false)]
    [InlineData(2UL, false)]
    [InlineData(3UL, true)]
    [InlineData(4UL, true)]
    public void Load_AtAnyMoment_EqualsTheTableThatWasNeverUnloaded(ulong seed, bool hasTail)
    {
        var random = new DeterministicRandom(seed);
        OnceTable kept = NewTable(bytesMax: 6_000);
        OnceTable reloaded = NewTable(bytesMax: 6_000);
        ulong floor = 0;
        OutcomeTail? tail = null;
        int tails = 0;
        var sessions = new RandomSessions(random);
        for (ulong index = 1; index <= 1_200; index++)
        {
            ulong time = 10_000 + (index * 10);
            ulong ageFloor = time - 1_500;
            using IEngineBatch batch = _engine.NewBatch();
            using IEngineBatch other = _engine.NewBatch();
            for (int command = random.Next(4); command >= 0; command--)
            {
                if (sessions.Next(index, time) is not { } identity)
                {
                    continue;
                }

                WriteToBoth(kept, reloaded, identity, index, floor, random);
            }

            OutcomeTail? reloadedTail = tail;
            ulong keptFloor = hasTail
                ? kept.EndEntry(batch, floor, ageFloor, ref tail) : kept.EndEntry(batch, floor, ageFloor);
            ulong reloadedFloor = hasTail
                ? reloaded.EndEntry(other, floor, ageFloor, ref reloadedTail)
                : reloaded.EndEntry(other, floor, ageFloor);
            Assert.Equal(tail, reloadedTail);
            tails += tail is null ? 0 : 1;
            Assert.Equal(keptFloor, reloadedFloor);
            Assert.Equal(kept.Bytes, reloaded.Bytes);
            Assert.Equal(kept.OutcomeCount, reloaded.OutcomeCount);
            Assert.Equal(kept.RowCount, reloaded.RowCount);
            floor = keptFloor;
            _engine.Write(batch, sync: false);
            Assert.Equal(kept.RowCount, RowsOnDisk().Count + (tail is null ? 0 : 1));
            if (random.Chance(0.02))
            {
                kept = CutAndJoin(random.Chance(0.5) ? kept : null, tail, new LogIndex(++index), ref floor);
                tail = null;
                reloaded = OnceTable.Load(_engine, Region, 6_000, floor, tail);
            }
            else if (random.Chance(0.1))
            {
                reloaded = OnceTable.Load(_engine, Region, 6_000, floor, tail);
            }
        }

        Assert.True(floor > 0);
        Assert.Equal(hasTail, tails > 100);
    }

    /// <summary>Splits the region and merges it again; returns its table as that left it in memory.</summary>
    private OnceTable CutAndJoin(OnceTable? whole, OutcomeTail? tail, LogIndex index, ref ulong floor)
    {
        byte[] middle = Bytes("key5");
        var left = new RegionDescriptor(Region.Id, Region.Start, middle, Region.Epoch, Region.Peers);
        var right = new RegionDescriptor(new RegionId(8), middle, Region.End, Region.Epoch, Region.Peers);
        using var batch = new ApplyBatch(_engine, StoreOptions.Default.ApplyBytesMax);
        if (tail is not null)
        {
            batch.Inner.Put(ColumnFamily.Meta, MetaKeys.Outcomes(Region.Id, tail.Index), tail.Row);
        }

        IReadOnlyList<OnceTable> parts = OnceTable.Split(batch, whole, tail, [left, right], 6_000, floor);
        batch.Write();
        (OnceTable joined, floor) = OnceTable.Join(
            batch, (right, parts[1], null), (Region, parts[0], null), index, 6_000, floor);
        batch.Inner.DeleteRange(
            ColumnFamily.Meta, MetaKeys.Outcomes(right.Id, LogIndex.Zero), MetaKeys.OutcomesEnd(right.Id));
        batch.Write();
        return joined;
    }

    /// <summary>One write, of which both tables must think the same.</summary>
    private static void WriteToBoth(
        OnceTable kept, OnceTable reloaded, CommandIdentity identity, ulong index, ulong floor,
        DeterministicRandom random)
    {
        byte[] key = Bytes($"key{random.Next(10)}");
        OnceVerdict first = kept.Check(identity, key, floor, out ulong firstRevision, out byte[]? firstResult);
        OnceVerdict second = reloaded.Check(identity, key, floor, out ulong secondRevision, out byte[]? secondResult);
        Assert.True(first == second && firstRevision == secondRevision, $"index {index}: {first} and {second}");
        Assert.Equal(firstResult, secondResult);
        if (first == OnceVerdict.New)
        {
            bool endsBefore = random.Chance(0.2);
            byte[] last = endsBefore ? [.. key, 1] : key;
            byte[]? result = random.Chance(0.3) ? new byte[1 + random.Next(20)] : null;
            kept.Record(identity, new LogIndex(index), key, last, index, endsBefore, result);
            reloaded.Record(identity, new LogIndex(index), key, last, index, endsBefore, result);
        }
    }

    private static OnceTable NewTable(long bytesMax = 1_000_000) => new(Region, bytesMax);

    private static CommandIdentity Identity(ulong sequence, ulong stamp, ulong lowest = 0) =>
        new(Session, sequence, stamp, lowest);

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private void Record(
        OnceTable table, ulong index, ulong sequence, ulong stamp, string key, ulong revision, ulong lowest = 0)
    {
        using IEngineBatch batch = _engine.NewBatch();
        table.Record(Identity(sequence, stamp, lowest), new LogIndex(index), Bytes(key), Bytes(key), revision);
        table.EndEntry(batch, 0, 0);
        _engine.Write(batch, sync: false);
    }

    private List<ulong> RowsOnDisk()
    {
        var rows = new List<ulong>();
        using IEngineIterator iterator = _engine.Iterate(ColumnFamily.Meta, "O"u8.ToArray(), "P"u8.ToArray());
        for (iterator.SeekToFirst(); iterator.Valid; iterator.Next())
        {
            rows.Add(MetaKeys.OutcomesIndex(iterator.Key).Value);
        }

        return rows;
    }

    /// <summary>Four sessions that write, write again, acknowledge, go away and start anew.</summary>
    private sealed class RandomSessions(DeterministicRandom random)
    {
        private readonly ulong[] _sequences = new ulong[4];
        private readonly ulong[] _lowest = new ulong[4];
        private readonly ulong[] _awayUntil = new ulong[4];

        /// <summary>Null = the one whose turn it is is away.</summary>
        public CommandIdentity? Next(ulong index, ulong time)
        {
            int who = random.Next(4);
            if (index < _awayUntil[who])
            {
                return null;
            }

            if (random.Chance(0.01))
            {
                // For as long as it may take to be forgotten; then the same session starts anew.
                _awayUntil[who] = index + (ulong)random.Next(200);
                (_sequences[who], _lowest[who]) = (0, 0);
                return null;
            }

            bool retry = random.Chance(0.3) && _sequences[who] > 0;
            ulong sequence = retry
                ? _sequences[who] - (ulong)random.Next((int)Math.Min(5, _sequences[who]))
                : ++_sequences[who];
            if (who > 0 && random.Chance(0.3))
            {
                _lowest[who] = Math.Max(_lowest[who], _sequences[who] - (ulong)random.Next(3));
            }

            // Stamps lag more for some than for others, so that a session can be forgotten before its rows are.
            return new CommandIdentity(
                new SessionId(0, (ulong)who), sequence, time - (ulong)((who * 400) + random.Next(800)),
                Math.Min(sequence, _lowest[who]));
        }
    }
}
