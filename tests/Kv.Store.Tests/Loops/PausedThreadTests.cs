using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Store.Loop;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Loops;

/// <summary>Reads beside a thread that pauses at the worst place.</summary>
public sealed class PausedThreadTests : IDisposable
{
    private const int TtlMs = 300;

    private static readonly ByteString Key = StoreGroup.KeyOf("a");

    private readonly StoreGroup _group = new(3);
    private readonly ulong _leader;

    public PausedThreadTests() => _leader = _group.AwaitLeader();

    public void Dispose() => _group.Dispose();

    [Fact]
    public void Follower_PausesAfterReadingTheClock_ItsPromiseOutlastsTheLease()
    {
        StoreGroup.TestStore follower = _group[(_leader % 3) + 1];
        _group.Isolate((follower.Id % 3) + 1);

        ThreadPause.At("clock", follower, "raft", () => _group.Pass(420));
        _group.Settle();

        Instant leaseEnd = CoreOf(_group[_leader]).LeaseEnd(_group.Now);
        Assert.InRange(leaseEnd, _group.Now.PlusMs(500), CoreOf(follower).PromiseEnd, Comparer<Instant>.Default);
    }

    [Theory]
    [InlineData("get")]
    [InlineData("multi-get")]
    [InlineData("scan")]
    public void KeyIsHeldJustBeforeItExpires_ApplyPausesAfterItsWrite_NoReadCallsItAbsent(string kind)
    {
        PutExpiring();
        _group[_leader].Held.Add("apply");
        _group.Pass(TtlMs - 50);
        Hold();
        MoveTimeOn(60);
        StoreGroup.Answer read = null!;

        ThreadPause.At("engine.write.after", _group[_leader], "apply", () =>
        {
            read = _group.Ask(_leader, kind switch
            {
                "get" => new Request { Get = new() { Key = Key } },
                "multi-get" => new Request { MultiGet = new() { Keys = { Key } } },
                _ => new Request { Scan = new() { StartKey = Key, EndKey = StoreGroup.KeyOf("b") } },
            });
            _group.Settle();
        });
        _group.Pass(100);

        Assert.True(read.Error?.KeyHeld is not null, $"{read.Response}");
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(TtlMs, false)]
    public void WatcherCatchesUp_AHeldKeyIsPastItsTtl_CountsAsAtTheTimeOfItsIntent(int heldAfterMs, bool isAlive)
    {
        _group[_leader].Held.Add("expiry");
        PutExpiring();
        _group.Pass(heldAfterMs);
        Hold();
        MoveTimeOn(TtlMs);

        var poll = new ChangesRequest { EndKey = StoreGroup.KeyOf("b"), Steps = { new RevisionStep() } };
        StoreGroup.Answer answer = _group.Ask(_leader, new Request { Changes = poll, Version = 1 });
        _group.Pass(100);

        Assert.Equal(isAlive, answer.Response!.Changes.Changes.Any(static one => one.Kind == ChangeKind.Put));
    }

    [Fact]
    public void GetPausesAfterTakingTheIntents_ItsKeyIsHeldBeyondItsTtl_IsNotAbsent()
    {
        PutExpiring();
        StoreGroup.TestStore leader = _group[_leader];
        leader.Held.Add("read1");
        StoreGroup.Answer read = _group.Get(_leader, "a", ReadMode.ReadIndex);
        _group.Settle();

        ThreadPause.At("region.holds", leader, "read", () =>
        {
            Hold();
            MoveTimeOn(TtlMs);
        });
        _group.Pass(100);

        Assert.True(read.Error?.KeyHeld is not null, $"{read.Response}");
    }

    /// <summary>The transaction may have committed elsewhere before the later write was sent.</summary>
    [Fact]
    public void FollowerWritesAnIntentAndALaterWriteTogether_AMultiGetDoesNotShowOnlyTheLater()
    {
        StoreGroup.TestStore follower = _group[(_leader % 3) + 1];
        var keys = new MultiGetRequest { Keys = { Key, StoreGroup.KeyOf("c") }, Mode = ReadMode.ReadIndex };
        follower.Held.Add("read1");
        StoreGroup.Answer read = _group.Ask(follower.Id, new Request { MultiGet = keys });
        _group.Pass(100);
        follower.Held.Add("apply");
        Hold();
        MoveTimeOn(0);
        _group.Pass(900);

        ThreadPause.At("engine.write.after", follower, "apply", () =>
        {
            follower.Held.Remove("read1");
            _group.Settle();
        });

        Assert.True(read.Error?.KeyHeld is not null, $"{read.Response}");
    }

    [Fact]
    public void ApplyPausesAfterResolvingAnIntent_AWatcherThatSyncsGetsTheChange()
    {
        MoveTimeOn(0);
        ulong revision = Sync(revision: 0).CurrentRevision;
        var settle = new TransactionStep { Kind = StepKind.Settle, Transaction = Hold(), Key = Key, Committed = true };
        _group[_leader].Held.Add("apply");
        _group.Ask(_leader, new Request { Step = settle });
        _group.Settle();

        ThreadPause.At(
            "region.applied.set", _group[_leader], "apply",
            () => Assert.Equal("kept", Assert.Single(Sync(revision).Changes).Value.ToStringUtf8()));
    }

    [Fact]
    public void GetOfAKeyWithATtl_NeedsNoLoop_UntilTheKeyIsDue()
    {
        _group[_leader].Held.Add("expiry");
        PutExpiring();
        _group.Pass(100);

        StoreGroup.Answer early = _group.Get(_leader, "a");
        Assert.Equal("cart", early.Value);
        Assert.Equal(TtlMs - 100UL, early.Response!.Get.TtlMs);

        _group.Pass(TtlMs - 100);
        StoreGroup.Answer late = _group.Get(_leader, "a");
        _group.Pass(100);
        Assert.False(late.Response!.Get.Found);
    }

    [Fact]
    public void ReverseScanWithoutARoute_OutlivesASplit_SkipsNoKey()
    {
        _group.Put(_leader, "a", "1");
        _group.Put(_leader, "z", "2");
        _group.Settle();
        StoreGroup.Answer scan = _group.Ask(_leader, new Request { Scan = new() { Reverse = true } }, region: 0);

        ThreadPause.At("mailbox.drained", _group[_leader], "read", () =>
        {
            _group.Split(region: 2, "m"u8.ToArray(), child: 500);
            _group.Pass(500);
        });
        _group.Pass(100);

        Assert.True(scan.Error?.EpochNotMatch is not null, $"{scan.Response}");
    }

    [Fact]
    public void ReverseScanWithoutARoute_OutlivesASplitAboveItsEnd_IsServed()
    {
        _group.Put(_leader, "a", "1");
        _group.Settle();
        var request = new Request { Scan = new() { Reverse = true, EndKey = StoreGroup.KeyOf("m") } };
        StoreGroup.Answer scan = _group.Ask(_leader, request, region: 0);

        ThreadPause.At("mailbox.drained", _group[_leader], "read", () =>
        {
            _group.Split(region: 2, "m"u8.ToArray(), child: 500);
            _group.Pass(500);
        });
        _group.Pass(100);

        Assert.Null(scan.Error);
        Assert.Equal(Key, Assert.Single(scan.Response!.Scan.Rows).Key);
    }

    private static Raft.RaftPeer CoreOf(StoreGroup.TestStore store) =>
        store.Store!.Pumps.OfType<RaftLoop>().Single().Parts.Peers.Find(new RegionId(2))!.Core;

    private void PutExpiring()
    {
        var put = new Mutation
        {
            Kind = MutationKind.PutExpiring,
            Key = Key,
            Value = StoreGroup.KeyOf("cart"),
            TtlMs = TtlMs,
        };
        _group.Ask(_leader, new Request { Write = new() { Mutations = { put } } });
        _group.Settle();
    }

    private ChangesResponse Sync(ulong revision)
    {
        var poll = new ChangesRequest { EndKey = StoreGroup.KeyOf("b"), Sync = true };
        poll.Steps.Add(new RevisionStep { Revision = revision });
        StoreGroup.Answer answer = _group.Ask(_leader, new Request { Changes = poll, Version = 1 });
        _group.Pass(20);
        return answer.Response!.Changes;
    }

    private TransactionId Hold()
    {
        ByteString session = ByteString.CopyFrom(new byte[16]);
        ulong stamp = (ulong)_group.Now.Nanoseconds / 1_000;
        var hold = new TransactionStep
        {
            Identity = new() { Session = session, Sequence = 2, Stamp = stamp },
            Transaction = new() { Session = session, Sequence = 1, Stamp = stamp },
            Key = StoreGroup.KeyOf("x"),
            PatienceMs = 1_000,
            Mutations = { new Mutation { Key = Key, Value = StoreGroup.KeyOf("kept") } },
        };
        _group.Ask(_leader, new Request { Step = hold });
        _group.Settle();
        return hold.Transaction;
    }

    private void MoveTimeOn(int ms)
    {
        _group.Pass(ms);
        _group.Put(_leader, "c", "1");
        _group.Settle();
    }
}
