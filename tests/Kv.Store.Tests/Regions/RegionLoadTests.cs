using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Store.Regions;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Regions;

public sealed class RegionLoadTests
{
    private static readonly RegionDescriptor Region = new(
        new RegionId(2), [0x10], [0xF0], Epoch.First,
        [new PeerDescriptor(new PeerId(1), new StoreId(1), default)]);

    private static readonly RegionDescriptor AllUserKeys =
        new(Region.Id, KeySpace.ToInternal([0]), KeySpace.ToInternal([0xFF]), Epoch.First, Region.Peers);

    [Fact]
    public void SplitKey_OfAnEvenLoad_HalvesIt()
    {
        var random = new DeterministicRandom(1);
        var load = new RegionLoad();
        Note(load, 10_000, () => (byte)random.Next(0x40, 0x80));
        Assert.InRange(load.FindSplitKey(Region).Key![0], 0x58, 0x68);
    }

    [Fact]
    public void SplitKey_WithOneHotKey_BeginsAtItOrBehindIt()
    {
        var random = new DeterministicRandom(2);
        var load = new RegionLoad();
        Note(load, 10_000, () => random.Chance(0.5) ? (byte)0x70 : (byte)random.Next(0x20, 0xE0));
        Assert.InRange(load.FindSplitKey(Region).Key![0], 0x70, 0x74);
    }

    /// <summary>Every user can see a bound, so it must not be somebody's key.</summary>
    [Theory]
    [InlineData("session/4-secret", "session/7-secret", "session/7")]
    [InlineData("session/4", "session/4-secret", "session/4-")]
    [InlineData("cart/secret", "session/secret", "s")]
    public void SplitKey_IsTheShortestThatSeparates(string low, string high, string bound)
    {
        var random = new DeterministicRandom(9);
        var load = new RegionLoad();
        for (int i = 0; i < 10_000; i++)
        {
            load.NoteRead(StoreGroup.KeyOf(random.Chance(0.5) ? low : high).Span);
        }

        Assert.Equal(StoreGroup.KeyOf(bound).ToByteArray(), load.FindSplitKey(Region).Key);
    }

    [Theory]
    [InlineData(0x70)]
    [InlineData(0x10)]
    public void SplitKey_WhenAllWantOneKey_IsNone(byte key)
    {
        var load = new RegionLoad();
        Note(load, 10_000, () => key);
        Assert.Null(load.FindSplitKey(Region).Key);
    }

    [Fact]
    public void SplitKey_OfFewRequests_IsNone()
    {
        var random = new DeterministicRandom(3);
        var load = new RegionLoad();
        Note(load, 500, () => (byte)random.Next(0x20, 0xE0));
        Assert.Null(load.FindSplitKey(Region).Key);
    }

    [Theory]
    [InlineData(1, "ascending")]
    [InlineData(-1, "descending")]
    public void SplitKey_OfKeysThatRunOneWay_IsNone(int direction, string order)
    {
        var load = new RegionLoad();
        var random = new DeterministicRandom(4);
        int number = 0;
        Note(load, 10_000, () => (byte)(0x80 + (direction * (number++ + random.Next(100)) / 128)));

        Assert.Equal(
            (null, $"the requests of region 2 go to {order} keys, so no split would spread them"),
            load.FindSplitKey(Region));
    }

    [Fact]
    public void SplitKey_OfSeveralAscendingWriters_PartsThem()
    {
        var load = new RegionLoad();
        var random = new DeterministicRandom(5);
        int number = 0;
        Note(load, 10_000, () => (byte)((0x20 * random.Next(1, 5)) + (number++ / 512)));

        Assert.InRange(load.FindSplitKey(Region).Key![0], 0x40, 0x7F);
    }

    /// <summary>Each transaction scans its room and writes a seat, beside reads of the seats.</summary>
    [Theory]
    [InlineData(1, 0.4, false)]
    [InlineData(1, 0.1, true)]
    [InlineData(50, 0.4, true)]
    public void SplitKey_CutsOnlyFewTransactions(int roomCount, double transactionShare, bool splits)
    {
        var load = new RegionLoad();
        var random = new DeterministicRandom(7);
        for (int i = 0; i < 10_000; i++)
        {
            byte room = (byte)(1 + random.Next(roomCount));
            byte[] seat = [room, (byte)random.Next(200)];
            if (!random.Chance(transactionShare))
            {
                load.NoteRead(KeySpace.ToInternal(seat));
                continue;
            }

            var scan = new Mutation { Key = ByteString.CopyFrom(room), EndKey = ByteString.CopyFrom(room, 0xFF) };
            load.NoteTransaction(KeySpace.ToInternal(seat), [new Mutation { Key = ByteString.CopyFrom(seat) }, scan]);
        }

        (byte[]? key, string whyNone) = load.FindSplitKey(AllUserKeys);
        Assert.Equal(splits, key is not null);
        Assert.Equal(!splits, whyNone.Contains("transactions", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(150, false)]
    public void SplitKey_CutsOnlyFewScans(int rowCount, bool splits)
    {
        var load = new RegionLoad();
        var random = new DeterministicRandom(8);
        for (int i = 0; i < 10_000; i++)
        {
            int first = random.Next(1, 100);
            KeyValue[] rows = [.. Enumerable.Range(first, rowCount).Select(Row)];
            load.NoteScan(KeySpace.ToInternal(rows[rowCount / 2].Key.Span), rows.Select(row => row.Key.Memory));
        }

        Assert.Equal(splits, load.FindSplitKey(AllUserKeys).Key is not null);

        static KeyValue Row(int key) => new() { Key = ByteString.CopyFrom((byte)key) };
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void KeyWithLargeValues_IsSampledAsItCountsInTheRate(bool writes)
    {
        var load = new RegionLoad();
        var random = new DeterministicRandom(6);
        for (int i = 0; i < 200; i++)
        {
            Note(load, 24, () => (byte)random.Next(0x20, 0x40));
            if (writes)
            {
                load.NoteWrittenBytes([0xA0], 72 * 16 * 1024);
            }
            else
            {
                load.NoteReadBytes([0xA0], 72 * 16 * 1024);
            }
        }

        (IReadOnlyList<(byte[] Key, int Samples)> keys, int samples) = load.HotKeys(Region);
        Assert.Equal([0xA0], keys[0].Key);
        Assert.InRange(100 * keys[0].Samples / samples, 70, 80);
        Assert.Equal([0xA0], load.FindSplitKey(Region).Key);
    }

    [Fact]
    public void Rate_IsOfTheTimeSinceTheLastLook_AndLargeRequestsCountMore()
    {
        var load = new RegionLoad();
        load.TakeRates(new Instant(1_000_000_000));
        Note(load, 300, () => 0x20);
        load.NoteReadBytes([0x20], 6_000);
        load.TakeRates(new Instant(3_000_000_000));
        Assert.Equal((150UL, 0UL), (load.ReadsPerSecond, load.WritesPerSecond));
        load.NoteReadBytes([0x20], 5 << 20);
        load.NoteWrittenBytes([0x20], 1 << 20);
        load.NoteWrite([0x20]);
        load.TakeRates(new Instant(4_000_000_000));
        Assert.Equal((320UL, 65UL), (load.ReadsPerSecond, load.WritesPerSecond));
        Assert.Equal(385UL, load.RequestsPerSecond);
        load.TakeRates(new Instant(5_000_000_000));
        Assert.Equal(0UL, load.RequestsPerSecond);
    }

    [Fact]
    public void HotKeys_AreKnownFromTheFirstRequestOn()
    {
        var load = new RegionLoad();
        Assert.Empty(load.HotKeys(Region).Keys);
        load.NoteRead([0x20, 1]);
        Assert.Equal([(0x20, 1)], load.HotKeys(Region).Keys.Select(static one => ((int)one.Key[0], one.Samples)));
    }

    /// <summary>As the door counts them and reports tell them.</summary>
    [Fact]
    public void ReadsAndWrites_AreToldApart()
    {
        using var group = new StoreGroup(stores: 1);
        ulong leader = group.AwaitLeader();
        group[leader].Store!.SendOrders(new StoreId(leader), new PlacementOrders { PlacementTerm = 1 });
        group.Pass(2_000);
        group[leader].Reports.Clear();
        for (int i = 0; i < 300; i++)
        {
            group.Get(leader, "k");
            if (i % 3 == 0)
            {
                group.Put(leader, "k", "v");
            }
        }

        group.Pass(2_000);
        RegionReport told = group[leader].Reports.SelectMany(static report => report.Regions)
            .First(static region => region.RequestsPerSecond > 0);
        Assert.InRange(told.WritesPerSecond, 90UL, 110UL);
        Assert.InRange(told.RequestsPerSecond - told.WritesPerSecond, 270UL, 330UL);
    }

    private static void Note(RegionLoad load, int count, Func<byte> key)
    {
        for (int i = 0; i < count; i++)
        {
            load.NoteRead([key()]);
        }
    }
}
