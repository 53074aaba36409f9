using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Regions;

/// <summary>Splits on the shipped loops, three stores in one thread (Split law, Truth law).</summary>
public sealed class SplitTests
{
    private const ulong Parent = 2;
    private const ulong Child = 1_000;

    [Fact]
    public void Split_ByKey_BothRegionsServeAtOnceAndTheChildIsLedWhereTheParentIs()
    {
        using StoreGroup group = Filled(out ulong leader);

        Split(group, leader, "m");
        group.Settle();

        Assert.Equal(leader, group[leader].Show(Child).Status.LeaderStoreId);
        Assert.DoesNotContain(
            group.Sent, static message => message.RegionId == Child
                && (Kv.Raft.MessageKind)message.Kind is Kv.Raft.MessageKind.PreVote or Kv.Raft.MessageKind.Vote);
        Assert.Equal("m", group[leader].Show(Child).Status.Region.StartKey.ToStringUtf8());
        Assert.Equal("m", group[leader].Show().Status.Region.EndKey.ToStringUtf8());
        Assert.Equal("of b", Read(group, leader, "b"));
        Assert.Equal("of z", Read(group, leader, "z"));
        Write(group, leader, "b", "new b");
        Write(group, leader, "z", "new z");
        Assert.Equal("new b", Read(group, leader, "b"));
        Assert.Equal("new z", Read(group, leader, "z"));
        AssertAlike(group);
    }

    [Fact]
    public void Split_InsideARangeIntent_KeepsWritersOutOfBothParts_AndOfNothingElse()
    {
        using StoreGroup group = Filled(out ulong leader);
        WriteIdentity identity = Identified(1, "", "").Write.Identity;
        var hold = new TransactionStep
        {
            Kind = StepKind.Hold,
            Identity = identity,
            Transaction = new TransactionId { Session = identity.Session, Sequence = 2, Stamp = identity.Stamp },
            Key = Text("z"),
            PatienceMs = 60_000,
            Mutations = { new Mutation { Kind = MutationKind.CheckRange, Key = Text("f"), EndKey = Text("t") } },
        };
        Submit(group, leader, new Request { Step = hold });

        Split(group, leader, "m");
        group.Settle();

        group.RoutesAsFounded = false;
        string[] inside = ["f", "ll", "m", "ss"];
        StoreGroup.Answer[] phantoms = [.. inside.Select(key => group.Put(leader, key, "phantom"))];
        Assert.All(["e", "t"], key => Write(group, leader, key, "outside"));

        Assert.True(group.PassUntil(() => !phantoms.Any(static answer => answer.IsOpen), 10_000));
        Assert.Equal(inside, phantoms.Select(static answer => answer.Error?.KeyHeld?.Key.ToStringUtf8()));
        AssertAlike(group);
    }

    [Fact]
    public void Split_WithoutKeys_CutsIntoEvenParts()
    {
        using StoreGroup group = Filled(out ulong leader);

        Order(group, leader, new SplitOrder { NewRegions = { Ids(Child), Ids(Child + 10), Ids(Child + 20) } });
        group.Pass(300);

        Assert.Equal(["", "h", "n", "u"], Starts(group, leader));
        AssertAlike(group);
    }

    [Fact]
    public void Split_ThenPowerGoesEverywhere_BothRegionsAreThereWithTheirData()
    {
        using StoreGroup group = Filled(out ulong leader);
        Split(group, leader, "m");
        group.Settle();
        Write(group, leader, "z", "after");

        foreach (ulong id in (ulong[])[1, 2, 3])
        {
            group[id].Crash(new DeterministicRandom(id));
        }

        foreach (ulong id in (ulong[])[1, 2, 3])
        {
            group[id].Start();
        }

        group.Pass(5_000);
        Assert.Equal("of b", ReadAnywhere(group, "b"));
        Assert.Equal("after", ReadAnywhere(group, "z"));
        AssertAlike(group);
    }

    [Fact]
    public void G1_PutOrderedBehindTheSplit_IsAnsweredEpochNotMatchWithBothRegions()
    {
        using StoreGroup group = Filled(out ulong leader);
        group[leader].Held.Add("apply");
        Split(group, leader, "m");
        group.Settle();
        StoreGroup.Answer left = group.Put(leader, "b", "late");
        StoreGroup.Answer right = group.Put(leader, "z", "late");
        group.Settle();
        Assert.True(left.IsOpen && right.IsOpen, "they wait to be applied");

        group[leader].Held.Clear();
        group.Settle();

        foreach (StoreGroup.Answer answer in (StoreGroup.Answer[])[left, right])
        {
            Assert.Equal(
                [Parent, Child], answer.Error!.EpochNotMatch.CurrentRegions.Select(route => route.Region.Id));
        }

        Assert.Equal("of b", Read(group, leader, "b"));
        Assert.Equal("of z", Read(group, leader, "z"));
    }

    [Fact]
    public void G2_RightEpochWrongKey_IsRefusedByName()
    {
        using StoreGroup group = Filled(out ulong leader);
        Split(group, leader, "m");
        group.Settle();

        var request = new Request { RegionId = Parent, Version = 2, Get = new GetCommand { Key = Text("z") } };
        var answer = new StoreGroup.Answer();
        group[leader].Store!.Door.Submit(request, answer);

        Assert.Equal(Parent, answer.Error!.KeyNotInRegion.Region.Region.Id);
    }

    [Fact]
    public void G3_EpochHigherThanTheRegions_IsRefusedAsWellAsALowerOne()
    {
        using StoreGroup group = Filled(out ulong leader);
        foreach (ulong version in (ulong[])[2, 99])
        {
            var get = new GetCommand { Key = Text("b") };
            var request = new Request { RegionId = Parent, Version = version, Get = get };
            var answer = new StoreGroup.Answer();
            group[leader].Store!.Door.Submit(request, answer);
            Assert.NotNull(answer.Error?.EpochNotMatch);
        }
    }

    /// <summary>Split law: while its log holds an unapplied split a leader serves no lease read.</summary>
    [Fact]
    public void Split_NotYetApplied_TheLeaderHoldsNoGate()
    {
        using StoreGroup group = Filled(out ulong leader);
        Assert.Equal("of z", Read(group, leader, "z"));
        group[leader].Held.Add("apply");

        Split(group, leader, "m");
        group.Settle();
        Assert.Equal(0UL, group[leader].Show().LeaseMsLeft);

        // Nobody can have applied it yet, so a round is enough (decision 0008).
        int sent = group.Sent.Count;
        Assert.Equal("of z", Read(group, leader, "z"));
        Assert.Contains(group.Sent.Skip(sent), m => m.Kind == (uint)Kv.Raft.MessageKind.Heartbeat && m.ReadId != 0);

        group[leader].Held.Clear();
        group.Settle();
        Assert.True(group[leader].Show().LeaseMsLeft > 0);
    }

    /// <summary>
    /// Split law: the region is led from its birth; what its leader sends too early is sent again at once.
    /// </summary>
    [Fact]
    public void A10_AppendToAChildThatIsNotYetBorn_WaitsForTheSplit()
    {
        using StoreGroup group = Filled(out ulong leader);
        ulong[] others = HoldOthers(group, leader);

        Split(group, leader, "m");
        group.Settle();
        Assert.Equal(leader, group[leader].Show(Child).Status.LeaderStoreId);
        group.RoutesAsFounded = false;
        StoreGroup.Answer write = group.Put(leader, "z", "new");
        group.Settle();
        Assert.True(write.IsOpen);

        // No time passes: no heartbeat makes the leader send it again.
        group[others[0]].Held.Clear();
        group.Settle();
        Assert.NotNull(write.Response?.Write);
    }

    [Fact]
    public void A10_ChildWhoseFirstLeaderDied_IsLedByAnotherOnceAMajorityIsBorn()
    {
        using StoreGroup group = Filled(out ulong dead);
        Split(group, dead, "m");
        group[dead].Held.Add("apply");
        group.Settle();
        group[dead].Crash(new DeterministicRandom(4));
        ulong[] others = HoldOthers(group, dead);

        group.Pass(3_000);
        ulong leader = group[others[0]].Show().Status.LeaderStoreId;
        ulong late = others.Single(id => id != leader);
        group[leader].Held.Clear();
        group.Pass(5_000);
        Assert.Equal(0UL, group[leader].Show(Child).Status.LeaderStoreId);
        group[late].Held.Clear();
        group.Pass(5_000);
        Assert.NotEqual(0UL, group[late].Show(Child).Status.LeaderStoreId);
    }

    [Fact]
    public void A10_VoteForAChildThatIsNotYetBorn_CountsOnceItIs()
    {
        using StoreGroup group = Filled(out ulong leader);
        ulong[] others = HoldOthers(group, leader);

        // Led from its birth; after a restart its first leader has to be elected like any other.
        Split(group, leader, "m");
        group.Settle();
        group[leader].Crash(new DeterministicRandom(4));
        group[leader].Start();
        int sent = group.Sent.Count;
        Assert.True(group.PassUntil(() => group.Sent.Skip(sent).Any(IsVote), 10_000), "it asks for votes");
        group.Settle();

        // No time passes: it does not ask again.
        group[others[0]].Held.Clear();
        group.Settle();
        Assert.Equal(leader, group[leader].Show(Child).Status.LeaderStoreId);

        static bool IsVote(Protocol.Raft.V1.RaftMessage message) => message.RegionId == Child
            && (Kv.Raft.MessageKind)message.Kind is Kv.Raft.MessageKind.PreVote or Kv.Raft.MessageKind.Vote;
    }

    /// <summary>Once law: outcomes go with the keys they belong to.</summary>
    [Fact]
    public void H3_RetryOfAWriteFromBeforeTheSplit_GetsTheFirstOutcomeInTheChild()
    {
        using StoreGroup group = Filled(out ulong leader);
        Request write = Identified(sequence: 1, "z", "once");
        ulong revision = Submit(group, leader, write).Revision;
        Write(group, leader, "z", "newer");
        Split(group, leader, "m");
        group.Settle();

        StoreGroup.Answer retry = Submit(group, leader, Identified(sequence: 1, "z", "once"));

        Assert.Equal(revision, retry.Revision);
        Assert.Equal("newer", Read(group, leader, "z"));
    }

    [Fact]
    public void Split_OfAStoreThatDies_IsFinishedByTheOthers()
    {
        using StoreGroup group = Filled(out ulong leader);
        Split(group, leader, "m");
        group[leader].Held.Add("apply");
        group.Settle();
        group[leader].Crash(new DeterministicRandom(4));

        group.Pass(5_000);

        ulong other = leader == 1 ? 2UL : 1UL;
        Assert.NotEqual(0UL, group[other].Show(Child).Status.LeaderStoreId);
        Assert.Equal("of z", ReadAnywhere(group, "z"));
        group[leader].Start();
        group.Pass(5_000);
        AssertAlike(group);
    }

    [Theory]
    [InlineData("", "do not rise inside its range")]
    [InlineData("b,b", "do not rise inside its range")]
    [InlineData("m,b", "do not rise inside its range")]
    public void Split_KeysThatMakeNoSense_AreRefusedAndNothingChanges(string keys, string why)
    {
        using StoreGroup group = Filled(out ulong leader);
        string[] each = keys.Split(',');
        var order = new SplitOrder { SplitKeys = { each.Select(key => Internal(key)) } };
        order.NewRegions.AddRange(each.Select((_, i) => Ids(Child + (10 * (ulong)i))));

        Order(group, leader, order);
        group.Settle();

        Assert.Contains(why, Refusals(group, leader));
        Assert.Equal([""], Starts(group, leader));
        Assert.Equal("of z", Read(group, leader, "z"));
    }

    [Fact]
    public void Split_ForAnotherEpoch_IsRefused()
    {
        using StoreGroup group = Filled(out ulong leader);
        var order = new SplitOrder { SplitKeys = { Internal("m") }, NewRegions = { Ids(Child) } };

        Order(group, leader, order, version: 7);
        group.Settle();

        Assert.Contains("not the epoch", Refusals(group, leader, passing: true));
    }

    [Fact]
    public void Split_WhileAnotherIsUnderWay_IsRefusedForNow()
    {
        using StoreGroup group = Filled(out ulong leader);

        Split(group, leader, "m");
        Order(group, leader, new SplitOrder { SplitKeys = { Internal("c") }, NewRegions = { Ids(Child + 10) } });
        group.Settle();

        Assert.Contains("is in progress", Refusals(group, leader, passing: true));
    }

    [Fact]
    public void Split_OfARegionWithOneKey_IsRefused()
    {
        using var group = new StoreGroup(3) { RoutesAsFounded = false };
        ulong leader = group.AwaitLeader();
        Write(group, leader, "only", "one");

        Order(group, leader, new SplitOrder { NewRegions = { Ids(Child) } });
        group.Settle();

        Assert.Contains("too few keys", Refusals(group, leader));
    }

    /// <summary>All stores but one apply nothing until they are let go.</summary>
    private static ulong[] HoldOthers(StoreGroup group, ulong one)
    {
        ulong[] others = [.. new ulong[] { 1, 2, 3 }.Where(id => id != one)];
        foreach (ulong other in others)
        {
            group[other].Held.Add("apply");
        }

        return others;
    }

    private static StoreGroup Filled(out ulong leader)
    {
        var group = new StoreGroup(3);
        leader = group.AwaitLeader();
        for (char key = 'a'; key <= 'z'; key++)
        {
            Write(group, leader, $"{key}", $"of {key}");
        }

        group.RoutesAsFounded = true;
        return group;
    }

    private static void Split(StoreGroup group, ulong leader, string key) =>
        Order(group, leader, new SplitOrder { SplitKeys = { Internal(key) }, NewRegions = { Ids(Child) } });

    private static void Order(StoreGroup group, ulong store, SplitOrder order, ulong version = 1)
    {
        order.OperatorId = 5;
        order.RegionId = Parent;
        order.Epoch = new Kv.Protocol.V1.RegionEpoch { ConfVersion = 1, Version = version };
        var orders = new PlacementOrders { PlacementTerm = 1, Splits = { order } };
        group[store].Store!.SendOrders(new StoreId(store), orders);
        group[store].TurnWoken(group.Now);
    }

    private static NewRegionIds Ids(ulong region) =>
        new() { RegionId = region, PeerIds = { region + 1, region + 2, region + 3 } };

    /// <summary>By its orders the store believes that it runs placement itself: it reports to itself.</summary>
    private static string Refusals(StoreGroup group, ulong store, bool passing = false)
    {
        group.Pass(500);
        return string.Join("; ", group[store].Reports.SelectMany(report => report.Refusals)
            .Where(refusal => refusal.Passes == passing).Select(refusal => refusal.Reason));
    }

    private static string[] Starts(StoreGroup group, ulong store) =>
        [.. group[store].Store!.Regions().Select(region => KeySpace.StartToUser(region.Start).ToArray())
            .Select(System.Text.Encoding.UTF8.GetString)];

    private static void Write(StoreGroup group, ulong store, string key, string value)
    {
        group.RoutesAsFounded = false;
        StoreGroup.Answer answer = group.Put(store, key, value);
        group.Pass(50);
        group.RoutesAsFounded = true;
        Assert.True(answer.Response?.Write is not null, $"{answer.Response}");
    }

    private static string? Read(StoreGroup group, ulong store, string key)
    {
        group.RoutesAsFounded = false;
        StoreGroup.Answer answer = group.Get(store, key);
        group.Pass(50);
        group.RoutesAsFounded = true;
        Assert.True(answer.Response?.Get is not null, $"{answer.Response}");
        return answer.Value;
    }

    private static string? ReadAnywhere(StoreGroup group, string key)
    {
        group.RoutesAsFounded = false;
        foreach (ulong id in (ulong[])[1, 2, 3])
        {
            if (group[id].Store is not null)
            {
                StoreGroup.Answer answer = group.Get(id, key, ReadMode.ReadIndex);
                group.Pass(500);
                Assert.True(answer.Response?.Get is not null, $"store {id}: {answer.Response}");
                return answer.Value;
            }
        }

        throw new InvalidOperationException("no store is up");
    }

    private static Request Identified(ulong sequence, string key, string value) => new()
    {
        Write = new WriteCommand
        {
            Identity = new WriteIdentity
            {
                Session = ByteString.CopyFrom(new byte[16]),
                Sequence = sequence,
                Stamp = 1_000_000_000,
                LowestUnacknowledged = 1,
            },
            Mutations = { new Mutation { Key = Text(key), Value = Text(value) } },
        },
    };

    private static StoreGroup.Answer Submit(StoreGroup group, ulong store, Request request)
    {
        var answer = new StoreGroup.Answer();
        group[store].Store!.Door.Submit(request, answer);
        group.Pass(50);
        Assert.True(answer.Response?.Write is not null, $"{answer.Response}");
        return answer;
    }

    /// <summary>Every store holds the same regions with the same content (invariant 14).</summary>
    private static void AssertAlike(StoreGroup group)
    {
        group.Pass(1_000);
        Assert.Equal(group[1].Store!.HashRegions(), group[2].Store!.HashRegions());
        Assert.Equal(group[1].Store!.HashRegions(), group[3].Store!.HashRegions());
    }

    private static ByteString Internal(string key) => ByteString.CopyFrom(KeySpace.ToInternal(
        System.Text.Encoding.UTF8.GetBytes(key)));

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);
}
