using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Lives;

/// <summary>
/// Data that cannot be read any more, or is not what it was: the store goes on, answers nothing wrong, and gets the
/// data anew from the region's other peers (Damage and Compare laws).
/// </summary>
public sealed class DamageHealTests
{
    // Keys before "b", and from there on.
    private const ulong Left = 2;
    private const ulong Right = 3;

    private static readonly byte[] DamageOfRegion2 = [(byte)'D', 0, 0, 0, 0, 0, 0, 0, 2];

    [Fact]
    public void DataOfTheLeaderIsDamaged_OthersLead_AndItIsMadeAnew()
    {
        using var group = new StoreGroup(3, regions: 2);
        ulong leader = Fill(group);
        Damage(group, leader, "a3", "a5");

        // The read finds it out, and is answered elsewhere in the end.
        StoreGroup.Answer read = group.Get(leader, "a4");
        group.Pass(100);
        Assert.NotNull(read.Error);
        ulong next = AwaitOtherLeader(group, leader);
        Assert.Equal("v4", Read(group, next, "a4"));
        AwaitHealed(group, leader);

        // It has its vote and its log all the time: with it and one more, writes go on.
        group.Isolate(next == 1 ? (leader == 2 ? 3UL : 2UL) : (leader == 1 ? 6UL - next - leader : 1UL));
        Assert.Null(Put(group, group.AwaitLeader(), "a9", "late").Error);
    }

    [Fact]
    public void DataIsDamagedOnTwoOfThree_RegionLivesAndBothAreMadeAnew()
    {
        using var group = new StoreGroup(3);
        ulong leader = Fill(group);
        ulong[] others = [.. new ulong[] { 1, 2, 3 }.Where(store => store != leader)];
        foreach (ulong store in others)
        {
            Damage(group, store, "a0", "a9");
            group.Get(store, "a4", ReadMode.ReadIndex);
        }

        group.Pass(100);
        Assert.Null(Put(group, leader, "b", "during").Error);
        foreach (ulong store in others)
        {
            AwaitHealed(group, store);
            Assert.Equal("v4", Read(group, store, "a4", ReadMode.ReadIndex));
        }
    }

    [Fact]
    public void DataIsCorruptOnEveryPeer_AnUnsafeRecoveryKeepsTheRest()
    {
        using var group = new StoreGroup(3);
        ulong leader = Fill(group);
        ulong[] stores = [1, 2, 3];
        Array.ForEach(stores, store => Damage(group, store, "a3", "a5"));
        Array.ForEach(stores, store => group.Get(store, "a4", ReadMode.ReadIndex));
        group.Pass(10_000);
        Assert.All(stores, store => Assert.True(Survey(group, store).Peers.Single().Corrupt));

        string? refusal = "no response";
        group[leader].Store!.Recover(
            new UnsafeRecoverRequest
            {
                RegionId = Left,
                StartKey = ByteString.CopyFrom(KeySpace.SystemStart),
                EndKey = ByteString.CopyFrom(KeySpace.UserEnd),
            },
            answer => refusal = answer);
        group.Pass(10_000);

        Assert.Null(refusal);
        group.RoutesAsFounded = false;
        Assert.Null(Put(group, leader, "a4", "restored").Error);
        group[leader].Kill();
        group[leader].Start();
        group.Pass(5_000);
        Assert.False(Survey(group, leader).Peers.Single().Corrupt);
        Assert.Equal(("restored", "v7"), (Read(group, leader, "a4"), Read(group, leader, "a7")));
    }

    [Fact]
    public void EntriesBehindTheSnapshot_StayInTheLogOfWhoIsMadeAnew()
    {
        using var group = new StoreGroup(3);
        ulong leader = Fill(group);
        ulong damaged = leader == 1 ? 2UL : 1UL;
        Damage(group, damaged, "a0", "a9");
        group.Get(damaged, "a4", ReadMode.ReadIndex);
        group.Pass(100);
        ulong held = group[damaged].Show().LogLast;
        AwaitHealed(group, damaged);
        Assert.True(group[damaged].Show().LogLast >= held);
    }

    [Fact]
    public void StoreIsAlone_AnswersByNameForWhatIsDamaged_AndServesTheRest()
    {
        using var group = new StoreGroup(1);
        Fill(group);
        Damage(group, 1, "a3", "a5");
        group.Pass(2_000);
        StoreGroup.Answer read = group.Get(1, "a4");
        group.Pass(100);
        Assert.Contains("corrupt", read.Error!.Message, StringComparison.Ordinal);
        Assert.Equal(1UL, read.Error.NotReady.DataDamaged.StoreId);
        CorruptKeys named = Survey(group, 1).Peers.Single().CorruptKeys;
        Assert.Equal(("\u0002a3", "\u0002a5\0"), (named.StartKey.ToStringUtf8(), named.EndKey.ToStringUtf8()));
        Assert.Equal("v7", Read(group, 1, "a7"));
        Assert.Null(Put(group, 1, "a8", "new").Error);
        group[1].Kill();
        group[1].Start();
        group.Pass(2_000);
        Assert.Equal("new", Read(group, 1, "a8"));
        Assert.Null(group[1].Failure);
    }

    /// <summary>
    /// What a transaction holds keeps other writes out. A peer that cannot read it would let them in, unlike its group.
    /// </summary>
    [Fact]
    public void HoldsOfATransactionAreDamaged_NothingIsAppliedWithoutThem_AndTheyAreMadeAnew()
    {
        using var group = new StoreGroup(3);
        ulong leader = Fill(group);
        ulong damaged = leader == 1 ? 2UL : 1UL;
        Hold(group, leader, "a4");
        group.Pass(500 + group.Options.ApplyDelayMs);
        group[damaged].Kill();
        group[damaged].EngineDisk.Damage(
            ColumnFamily.Aux, KeySpace.ToInternal("a4"u8), KeySpace.ToInternal("a4"u8));
        group[damaged].Start();

        Assert.NotNull(group[damaged].Engine.Get(ColumnFamily.Meta, DamageOfRegion2));
        AwaitHealed(group, damaged);
        Assert.Equal(group[leader].Store!.HashRegions(), group[damaged].Store!.HashRegions());
    }

    /// <summary>
    /// A region that is prepared to be taken over takes no snapshot any more, so its neighbour must not take what is
    /// left of it for whole.
    /// </summary>
    [Fact]
    public void SourceOfAMergeIsDamagedOnceItIsPrepared_ItsNeighbourStopsThere()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong target = group.LeaderOf(Left);
        ulong source = group.LeaderOf(Right);
        ulong behind = new ulong[] { 1, 2, 3 }.Single(store => store != source && store != target);
        group[behind].Held.Add("apply");
        group.Merge(Right, Left, settle: false);
        group.Pass(200);
        Damage(group, source, "x", "zz");
        Assert.Throws<EngineDamagedException>(
            () => group[source].Engine.Get(ColumnFamily.Data, KeySpace.ToInternal("z"u8)));
        group.Pass(200);

        group[behind].Held.Remove("apply");
        group.Pass(3_000);

        Assert.Single(group[target].Store!.Regions());
        Assert.Contains(
            "is not whole on this store", Stopped(group, source).Values.Single(), StringComparison.Ordinal);
        Assert.Equal("of z", group.Read("z"));
        Assert.Equal(group[target].Store!.HashRegions(), group[behind].Store!.HashRegions());
    }

    [Fact]
    public void OnePeerHoldsSomethingElse_IsFoundAndStopped()
    {
        using var group = new StoreGroup(3, configure: static options => options with { CompareIntervalMs = 5_000 });
        ulong leader = Fill(group);
        ulong wrong = leader == 1 ? 2UL : 1UL;
        using (IEngineBatch batch = group[wrong].Engine.NewBatch())
        {
            batch.Delete(ColumnFamily.Data, KeySpace.ToInternal("a4"u8));
            group[wrong].Engine.Write(batch, sync: true);
        }

        for (int i = 0; i < 100 && Stopped(group, wrong).Count == 0; i++)
        {
            group.Pass(200);
        }

        Assert.Contains("differed", Stopped(group, wrong).Values.Single(), StringComparison.Ordinal);
        Assert.Empty(Stopped(group, leader));

        // For good: the next start does not take it for whole.
        group[wrong].Kill();
        group[wrong].Start();
        Assert.Contains("differed", Stopped(group, wrong).Values.Single(), StringComparison.Ordinal);
    }

    private static ulong Fill(StoreGroup group)
    {
        ulong leader = group.AwaitLeader();
        for (int i = 0; i < 10; i++)
        {
            Assert.Null(Put(group, leader, $"a{i}", $"v{i}").Error);
        }

        group.Pass(500);
        return leader;
    }

    internal static void Hold(StoreGroup group, ulong leader, string key)
    {
        var session = ByteString.CopyFrom(new byte[16]);
        const ulong Stamp = 1_000_000_000;
        StoreGroup.Answer held = group.Ask(leader, new Request
        {
            Version = group.Regions[^1].Epoch.Version,
            Step = new TransactionStep
            {
                Identity = new WriteIdentity { Session = session, Sequence = 1, Stamp = Stamp },
                Transaction = new TransactionId { Session = session, Sequence = 2, Stamp = Stamp },
                Key = StoreGroup.KeyOf("x"),
                PatienceMs = 60_000,
                Mutations = { new Mutation { Key = StoreGroup.KeyOf(key), Value = StoreGroup.KeyOf("new") } },
            },
        });
        Assert.True(group.PassUntil(() => !held.IsOpen, 2_000));
        Assert.Null(held.Error);
    }

    private static void Damage(StoreGroup group, ulong store, string first, string last) =>
        group[store].EngineDisk.Damage(
            ColumnFamily.Data, KeySpace.ToInternal(StoreGroup.KeyOf(first).Span),
            KeySpace.ToInternal(StoreGroup.KeyOf(last).Span));

    private static ulong AwaitOtherLeader(StoreGroup group, ulong before)
    {
        for (int i = 0; i < 100; i++)
        {
            group.Pass(50);
            ulong leader = group.AwaitLeader();
            if (leader != before)
            {
                return leader;
            }
        }

        throw new InvalidOperationException($"store {before} leads on");
    }

    private static void AwaitHealed(StoreGroup group, ulong store)
    {
        bool isHealed = group.PassUntil(
            () => group[store].Engine.DamagedTables.Count == 0
                && group[store].Engine.Get(ColumnFamily.Data, KeySpace.ToInternal("a4"u8)) is not null
                && group[store].Engine.Get(ColumnFamily.Meta, DamageOfRegion2) is null,
            20_000);
        Assert.True(isHealed, $"store {store} is not made anew");
        group.Pass(500);
    }

    private static UnsafeSurveyResponse Survey(StoreGroup group, ulong store)
    {
        UnsafeSurveyResponse? survey = null;
        group[store].Store!.Survey(told => survey = told);
        group.Pass(100);
        return survey!;
    }

    private static Dictionary<ulong, string> Stopped(StoreGroup group, ulong store)
    {
        StoreStatus? status = null;
        group[store].Store!.Describe(told => status = told);
        group[store].Store!.Pumps[0].RunOnce();
        return status!.Stopped.ToDictionary(static one => one.Item1, static one => one.Item2);
    }

    private static StoreGroup.Answer Put(StoreGroup group, ulong store, string key, string value)
    {
        StoreGroup.Answer put = group.Put(store, key, value);
        for (int i = 0; i < 200 && put.IsOpen; i++)
        {
            group.Pass(10);
        }

        Assert.False(put.IsOpen);
        return put;
    }

    private static string? Read(StoreGroup group, ulong store, string key, ReadMode mode = ReadMode.Lease)
    {
        StoreGroup.Answer read = group.Get(store, key, mode);
        for (int i = 0; i < 200 && read.IsOpen; i++)
        {
            group.Pass(10);
        }

        Assert.Null(read.Error);
        return read.Value;
    }
}
