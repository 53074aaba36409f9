using System.Text;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Lives;
using Kv.Store.Meta;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Regions;

public class StrayDataTests
{
    [Fact]
    public void DataOutsideAllPeers_IsRemoved_AndWhatAPeerHoldsStays()
    {
        using MemoryEngine engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        using (IEngineBatch batch = engine.NewBatch())
        {
            Region(batch, 10, "c", "f", PeerLife.Live);
            Region(batch, 11, "f", "h", PeerLife.Quarantined);
            Region(batch, 12, "m", "p", PeerLife.Tombstone);
            foreach (string key in "a c e f g h m o z".Split(' '))
            {
                batch.Put(ColumnFamily.Data, Key(key), [1]);
            }

            batch.Put(ColumnFamily.Aux, Key("n"), [1]);
            batch.Put(ColumnFamily.Aux, Key("d"), [1]);
            engine.Write(batch, sync: true);
        }

        Assert.Equal(2, StrayData.Remove(engine));
        Assert.Equal(["c", "e", "f", "g"], Keys(engine, ColumnFamily.Data));
        Assert.Equal(["d"], Keys(engine, ColumnFamily.Aux));
        Assert.Equal(0, StrayData.Remove(engine));
    }

    /// <summary>
    /// Others held the middle of an old range when its first part was recovered: the last part has no peer, and may be
    /// the only copy.
    /// </summary>
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void DataOutsideAllPeers_StaysWhereARegionWasEverRecovered(int recoveries, bool isGone)
    {
        using MemoryEngine engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        using (IEngineBatch batch = engine.NewBatch())
        {
            Region(
                batch, 10, "a", "c", isGone ? PeerLife.Tombstone : PeerLife.Live,
                conf: 3 + ((ulong)recoveries * Epoch.RecoveryStep));
            Region(batch, 11, "c", "f", PeerLife.Live);
            batch.Put(ColumnFamily.Data, Key("x"), [1]);
            engine.Write(batch, sync: true);
        }

        Assert.Equal(1 - recoveries, StrayData.Remove(engine));
        Assert.Equal(recoveries, Keys(engine, ColumnFamily.Data).Count);
    }

    private static byte[] Key(string text) => KeySpace.ToInternal(Encoding.UTF8.GetBytes(text));

    private static void Region(
        IEngineBatch batch, ulong id, string start, string end, PeerLife life, ulong conf = 1)
    {
        var region = new RegionDescriptor(
            new RegionId(id), Key(start), Key(end), new Epoch(conf, 1),
            [new PeerDescriptor(new PeerId(id * 10), new StoreId(1), PeerRole.Voter)]);
        batch.Put(
            ColumnFamily.Meta, MetaKeys.Region(region.Id),
            new PeerRecord(region, life, new LogIndex(5), new Term(1)).Encode());
    }

    private static List<string> Keys(IEngine engine, ColumnFamily family)
    {
        var keys = new List<string>();
        using IEngineIterator rows = engine.Iterate(family, KeySpace.SystemStart, KeySpace.UserEnd);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            keys.Add(Encoding.UTF8.GetString(rows.Key[1..]));
        }

        return keys;
    }
}
