using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;
using Kv.Store.Tests.Regions;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Expiring;

/// <summary>Keys are removed on time although no caller reads them, however many others have a TTL.</summary>
public sealed class TimelyExpiryTests
{
    private const int DayMs = 86_400_000;
    private const int LateMsMax = 400;

    [Theory]
    [InlineData("nothing")]
    [InlineData("failover")]
    [InlineData("restart")]
    [InlineData("split")]
    [InlineData("merge")]
    [Sweep(QuickRows = 1)]
    public void Lease_BesideManySessions_EndsOnTime_After(string change)
    {
        const int LeaseMs = 20_000;
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong leader = group.LeaderOf(2);
        foreach (Mutation[] sessions in Sessions(20_000, DayMs).Append([Lease("az", LeaseMs)]))
        {
            Assert.Null(group.Submit(leader, StoreRig.WriteRequest(sessions)).Error);
        }

        ulong region = Change(group, change, leader);
        IEngine engine = group[group.LeaderOf(region)].Engine;

        group.Pass(LeaseMs - 5_000);
        Assert.True(Has(engine, "az"));
        group.Pass(5_000 + LateMsMax);
        Assert.False(Has(engine, "az"));
        Assert.True(Has(engine, "a000000"));
    }

    [Fact]
    public void Lease_DoesNotWaitForTheExpiryOfManyKeys()
    {
        using var rig = new StoreRig();
        foreach (Mutation[] sessions in Sessions(30_000, ttlMs: 2_000))
        {
            rig.Write(sessions);
        }

        rig.Write(Lease("az", 2_000));
        rig.Pass(2_000 + LateMsMax);

        Assert.False(Has(rig.Engine, "az"));
        Assert.InRange(rig.Status().ExpiredCount, 2, 29_000);
    }

    [Fact]
    [Sweep]
    public void RandomWrites_EveryKeyIsRemovedOnTime_AndNoneEarly()
    {
        using var rig = new StoreRig();
        var random = new DeterministicRandom(TestVariables.Seed());
        var ends = new Dictionary<string, long>();

        // Each write takes 50 ms of the rig's time, and keeps the region awake.
        for (long now = 0; now < 20_000; now += 50)
        {
            Mutation[] puts = [.. Enumerable.Range(0, now < 12_000 ? 20 : 1).Select(_ => RandomPut(random))];
            rig.Write(puts);
            foreach (Mutation put in puts)
            {
                ends[put.Key.ToStringUtf8()] = now + (put.TtlMs == 0 ? DayMs : (long)put.TtlMs);
            }

            foreach ((string key, long end) in ends.Where(one => one.Value > now || one.Value < now - LateMsMax))
            {
                Assert.Equal(end > now, Has(rig.Engine, key));
            }
        }

        Assert.True(rig.Status().ExpiredCount > 1_000);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void DeletedSessions_LoseTheirRecords_LongBeforeTheirTtlEnds(bool asRange)
    {
        using var rig = new StoreRig();
        Mutation[] sessions = Sessions(1_000, DayMs).Single();
        rig.Write(sessions);
        rig.Pass(1_000);

        rig.Write(asRange
            ? [new Mutation { Kind = MutationKind.DeleteRange, Key = sessions[0].Key, EndKey = sessions[950].Key }]
            : [.. sessions[..950].Select(static put => new Mutation { Kind = MutationKind.Delete, Key = put.Key })]);
        rig.Pass(5_000);

        bool HasRecord(Mutation put) => rig.Engine.Get(ColumnFamily.Aux, KeySpace.ToInternal(put.Key.Span)) is not null;
        Assert.Equal(sessions[950..], sessions.Where(HasRecord));
        Assert.True(Has(rig.Engine, "a000950"));
    }

    /// <summary>While the entry for one due key is applied, the next key becomes due.</summary>
    [Fact]
    public void Scan_OfKeysThatKeepExpiring_WaitsForOneEntry()
    {
        using var group = new StoreGroup(1);
        group.AwaitLeader();
        group[1].Held.Add("expiry");
        group.Ask(1, StoreRig.WriteRequest(Expiring("a", 100), Expiring("b", 300)));
        group.Settle();
        group.Pass(200);

        group[1].Held.Add("apply");
        StoreGroup.Answer scan = group.Ask(1, Scan());
        group.Settle();
        group.Pass(200);
        group[1].Held.Remove("apply");
        group.Pass(100);

        Assert.Equal("b", Assert.Single(scan.Response!.Scan.Rows).Key.ToStringUtf8());
        Assert.Empty(group.Submit(1, Scan()).Response!.Scan.Rows);
    }

    [Fact]
    public void Scan_OverManyExpiredRows_IsCountedAndListed_ForAMinute()
    {
        using var group = new StoreGroup(1);
        group.AwaitLeader();
        group[1].Held.Add("expiry");
        group.Ask(1, StoreRig.WriteRequest(Sessions(1_500, ttlMs: 100).Single()));
        group.Pass(200);
        group.Put(1, "b", "moves region time");
        group.Pass(100);

        Assert.Single(group.Submit(1, Scan()).Response!.Scan.Rows);
        group.Pass(5_000);

        Assert.Equal(1_500, group[1].Store!.SkippedRows.Count);
        Assert.Equal([(2UL, 1_500L)], Reported(group));
        group.Pass(60_000);
        Assert.Empty(Reported(group));
    }

    [Fact]
    public void Scan_WhoseResponseIsTooLarge_StillCountsTheRowsThatItSkipped()
    {
        using var group = new StoreGroup(1);
        group.AwaitLeader();
        group[1].Held.Add("expiry");
        group.Ask(1, StoreRig.WriteRequest(Sessions(50, ttlMs: 100).Single()));
        group.Pass(200);
        group.Put(1, "b", new string('v', 100_000));
        group.Pass(100);
        LocalStore store = group[1].Store!;
        var scan = new Request(Scan()) { RegionId = 2, ResponseBytesMax = 1_000 };
        var answer = new StoreGroup.Answer { Memory = new(store.Shares) };
        answer.Memory.Begin(store.Shares.Store, scan);

        store.Door.Submit(scan, answer);
        group.Pass(100);

        Assert.NotNull(answer.Error?.ServerIsBusy);
        Assert.Equal(50, store.SkippedRows.Count);
    }

    /// <summary>Returns the region that has the lease afterwards.</summary>
    private static ulong Change(StoreGroup group, string change, ulong leader)
    {
        switch (change)
        {
            case "failover":
                group[leader].Kill();
                return 2;
            case "restart":
                group.Restart(1, 2, 3);
                return 2;
            case "split":
                group.Split(2, KeySpace.ToInternal("a000100"u8), child: 9);
                return 9;
            case "merge":
                group.Merge(source: 2, target: 3);
                return 3;
            default:
                return 2;
        }
    }

    private static IEnumerable<(ulong, long)> Reported(StoreGroup group) =>
        group[1].Store!.SkippedRows.Regions().Select(static one => (one.Region.Value, one.RowsPerScan));

    private static Request Scan() => new() { Scan = new ScanRequest() };

    private static Mutation RandomPut(DeterministicRandom random)
    {
        string key = $"a{random.Next(2_000)}";
        return random.Chance(0.1) ? new Mutation { Key = StoreRig.Text(key) } : Expiring(key, 1 + random.Next(5_000));
    }

    private static bool Has(IEngineReader engine, string key) =>
        engine.Get(ColumnFamily.Data, KeySpace.ToInternal(StoreRig.Text(key).Span)) is not null;

    private static IEnumerable<Mutation[]> Sessions(int count, int ttlMs) =>
        Enumerable.Range(0, count).Select(i => Expiring($"a{i:D6}", ttlMs)).Chunk(5_000);

    private static Mutation Expiring(string key, int ttlMs) =>
        new() { Kind = MutationKind.PutExpiring, Key = StoreRig.Text(key), TtlMs = (ulong)ttlMs };

    private static Mutation Lease(string key, int ttlMs) =>
        new() { Kind = MutationKind.PutLease, Key = StoreRig.Text(key), TtlMs = (ulong)ttlMs };
}
