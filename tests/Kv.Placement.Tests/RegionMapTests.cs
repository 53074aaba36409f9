using Kv.Base;
using Kv.Placement.Cluster;
using Kv.Protocol.Placement.V1;

namespace Kv.Placement.Tests;

/// <summary>The map over regions that split, told by stores that have come differently far.</summary>
public class RegionMapTests
{
    private const int Stores = 3;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    [Sweep(QuickRows = 1)]
    public void G14_SplitsToldInAnyOrder_NoKeyGoesBackToAnOlderRange_AndNoneStaysUnknown(ulong seed)
    {
        var random = new DeterministicRandom(seed);
        var map = new RegionMap();
        var history = new List<List<RegionReport>> { new() { Report(10, 'a', 'z', 1) } };
        int[] seen = new int[Stores];
        ulong[] versionAt = new ulong['z'];
        for (int turn = 0; turn < 400; turn++)
        {
            if (random.Chance(0.1))
            {
                history.Add(SplitOne(history[^1], random));
            }

            // A store tells its regions as far as it has applied, one at a time and in any order.
            int store = random.Next(Stores);
            seen[store] = random.Next(seen[store], history.Count);
            List<RegionReport> told = history[seen[store]];
            foreach (RegionReport region in Shuffle(told, random))
            {
                map.Apply(new StoreId((ulong)store + 1), region);
                CheckVersions(map, versionAt, seed, turn);
            }

            // The newest that is known of each key, told in full, leaves no gap.
            if (seen[store] == seen.Max())
            {
                Assert.Equal(told.Count, map.Count);
                Assert.All(told, region => Assert.Equal(
                    region.Region, map.Find(new RegionId(region.Region.Id))!.Descriptor.ToMessage()));
            }
        }

        Assert.True(history.Count > 10);
    }

    /// <summary>
    /// Without its followers' stores a leader gives up in its own term. Who followed it may not know, and tells so.
    /// </summary>
    [Fact]
    public void LeaderThatGivesUpInItsTerm_LeadsNoMore_WhateverOthersSay()
    {
        var map = new RegionMap();
        Tell(store: 1, leader: 1, term: 5);
        Assert.Equal(1UL, map.Find(new RegionId(10))!.LeaderStore.Value);
        Tell(store: 1, leader: 0, term: 5);
        Tell(store: 2, leader: 1, term: 5);
        Assert.Equal((0UL, 1), (map.Find(new RegionId(10))!.LeaderStore.Value, map.LeaderlessCount));
        Tell(store: 2, leader: 1, term: 6);
        Assert.Equal((1UL, 0), (map.Find(new RegionId(10))!.LeaderStore.Value, map.LeaderlessCount));

        void Tell(ulong store, ulong leader, ulong term) => map.Apply(
            new StoreId(store), DriverWorld.Region(10, "a", "z", leader, term, at: store));
    }

    /// <summary>Both parts of an epoch count: none may go back, whichever of them has risen.</summary>
    [Theory]
    [InlineData(3, 5, false)]
    [InlineData(4, 4, false)]
    [InlineData(3, 6, false)]
    [InlineData(9, 4, false)]
    [InlineData(4, 5, false)]
    [InlineData(5, 5, true)]
    [InlineData(4, 6, true)]
    public void G14_EpochWithALowerPart_IsNeverNewer(ulong confVersion, ulong version, bool isNewer)
    {
        var map = new RegionMap();
        map.Apply(new StoreId(1), Report(10, 'a', 'z', 5, confVersion: 4));

        map.Apply(new StoreId(2), Report(10, 'a', 'm', version, confVersion));

        Assert.Equal(isNewer ? (byte)'m' : (byte)'z', map.Find(new RegionId(10))!.Descriptor.End[^1]);
    }

    private static void CheckVersions(RegionMap map, ulong[] versionAt, ulong seed, int turn)
    {
        for (char key = 'a'; key < 'z'; key++)
        {
            if (map.Containing([(byte)key]) is RegionEntry entry)
            {
                ulong version = entry.Descriptor.Epoch.Version;
                Assert.True(version >= versionAt[key], $"seed {seed} turn {turn}: key {key} went back");
                versionAt[key] = version;
            }
        }
    }

    private static List<RegionReport> SplitOne(List<RegionReport> regions, DeterministicRandom random)
    {
        var after = new List<RegionReport>(regions);
        int at = random.Next(after.Count);
        Protocol.V1.Region old = after[at].Region;
        char start = (char)old.StartKey[0];
        char end = (char)old.EndKey[0];
        if (end - start > 1)
        {
            char key = (char)random.Next(start + 1, end);
            ulong version = old.Epoch.Version + 1;
            ulong newest = after.Max(static region => region.Region.Id);
            after[at] = Report(old.Id, start, key, version);
            after.Add(Report(newest + 1, key, end, version));
        }

        return after;
    }

    [Fact]
    public void RecoveredRegion_KeepsItsLeader_WhateverTermItsOldPeersReach()
    {
        var map = new RegionMap();
        RegionReport old = Report(10, 'a', 'z', version: 1);
        old.Term = 50;
        old.Leads = true;
        old.LeaderPeerId = old.Region.Peers[1].Id;
        RegionReport recovered = Report(10, 'a', 'z', version: 1, confVersion: 1 + Protocol.Epoch.RecoveryStep);
        recovered.Term = 9;
        recovered.Leads = true;

        map.Apply(new StoreId(2), old);
        map.Apply(new StoreId(1), recovered);
        old.Term++;
        map.Apply(new StoreId(2), old);

        RegionEntry region = map.Find(new RegionId(10))!;
        Assert.Equal((new StoreId(1), 9UL), (region.LeaderStore, region.Term));
    }

    private static List<RegionReport> Shuffle(List<RegionReport> regions, DeterministicRandom random)
    {
        var shuffled = new List<RegionReport>(regions);
        for (int i = shuffled.Count - 1; i > 0; i--)
        {
            int other = random.Next(i + 1);
            (shuffled[i], shuffled[other]) = (shuffled[other], shuffled[i]);
        }

        return shuffled;
    }

    private static RegionReport Report(ulong id, char start, char end, ulong version, ulong confVersion = 1)
    {
        RegionReport report = DriverWorld.Region(id, "", "", leaderStore: 1, version: version);
        report.Region.StartKey = Google.Protobuf.ByteString.CopyFromUtf8($"{start}");
        report.Region.EndKey = Google.Protobuf.ByteString.CopyFromUtf8($"{end}");
        report.Region.Epoch.ConfVersion = confVersion;
        return report;
    }
}
