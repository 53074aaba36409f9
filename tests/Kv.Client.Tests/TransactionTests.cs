using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>What the client sends for transactions, its own and those that let others wait.</summary>
public sealed class TransactionTests
{
    [Fact]
    public void KeyHeld_ByWhoeverIsLate_IsEndedOnceAtATime()
    {
        var rig = new Rig();
        rig.Get("a");
        rig.ReplyError(1, rig.Expect(storeId: 1), HeldBySomebody("a"));
        Request ask = rig.ExpectSoon(storeId: 2);
        Assert.Equal(StepKind.Ask, ask.Step.Kind);

        for (int i = 0; i < 3; i++)
        {
            rig.ReplyError(1, NextGet(rig), HeldBySomebody("a"));
        }

        rig.Reply(2, Aborted(rig, ask));
        Request settle = rig.ExpectSoon(storeId: 1);
        Assert.Equal(StepKind.Settle, settle.Step.Kind);
        Assert.False(settle.Step.Committed);
        for (int i = 0; i < 3; i++)
        {
            rig.ReplyError(1, NextGet(rig), HeldBySomebody("a"));
        }

        rig.ReplyWrite(1, settle);
        rig.ReplyError(1, NextGet(rig), HeldBySomebody("a"));

        Assert.Equal(StepKind.Ask, rig.ExpectSoon(storeId: 2).Step.Kind);
    }

    [Fact]
    public void Timeout_BetweenTwoStatusQueriesOfTheStore_StillNamesTheAwaitedRegion()
    {
        var rig = new Rig();
        GetOperation get = rig.Submit(new GetOperation("a"u8) { TimeoutMs = 500 });
        foreach (string wait in (string[])["", ", and its outcome waits for region 7", ""])
        {
            var error = new RegionError { Message = "a transaction holds the key" + wait, KeyHeld = new KeyHeld() };
            rig.ReplyError(1, NextGet(rig), error);
        }

        rig.AdvanceMs(1_000);

        Assert.EndsWith("holds the key, and its outcome waits for region 7", get.Error?.Message);
    }

    [Theory]
    [InlineData(5, 1_000)]
    [InlineData(300, 3_600)]
    [InlineData(900, 10_000)]
    public void Hold_NamesPatience_ByTheDistanceOfTheStores(int roundTripMs, uint patienceMs)
    {
        var rig = new Rig();
        rig.Get("z");
        Request get = rig.Expect(storeId: 2);
        rig.AdvanceMs(roundTripMs);
        rig.ReplyGet(2, get, "1");

        rig.Submit(TwoPuts());

        Request hold = rig.Expect(storeId: 1);
        Assert.Equal(StepKind.Hold, hold.Step.Kind);
        Assert.Equal(patienceMs, hold.Step.PatienceMs);
    }

    [Theory]
    [InlineData(0, 1_000)]
    [InlineData(100, 2_000)]
    public void Commit_AfterACollision_TakesTheRegionsInOrder_WithPatienceForEach(int roundTripMs, uint patienceMs)
    {
        var rig = new Rig
        {
            Routes = [
            Messages.Route(10, "", "f", leader: 1),
            Messages.Route(11, "f", "m", leader: 3),
            Messages.Route(20, "m", "", leader: 2)]
        };
        rig.Get("z");
        Request get = rig.Expect(storeId: 2);
        rig.AdvanceMs(roundTripMs);
        rig.ReplyGet(2, get, "1");
        CommitOperation commit = rig.Submit(new CommitOperation([Put("a"), Put("g"), Put("z")]));
        Request first = rig.Expect(storeId: 1);
        Request second = rig.Expect(storeId: 3);
        rig.ReplyWrite(1, first);
        Assert.Equal((0u, 0u), (first.Wait.MaxMs, second.Wait.MaxMs));
        rig.ReplyError(3, second, HeldBySomebody("g", isLate: false));

        List<Request> later = [];
        for (int waited = 0; waited < 100; waited++)
        {
            rig.AdvanceMs(1);
            while (rig.WaitingCount > 0)
            {
                later.Add(rig.ExpectAnySoon().Request);
            }
        }

        Assert.Equal(2, later.Count(static sent => sent.Step.Kind == StepKind.Settle));
        Request again = Assert.Single(later, static sent => sent.Step.Kind == StepKind.Hold);
        Assert.Equal("a", again.Step.Mutations[0].Key.ToStringUtf8());
        Assert.Equal(1, commit.CollisionCount);

        // It waits for its turn, and should the client die, others nearby still wait only a second.
        Assert.Equal((500u, patienceMs), (again.Wait.MaxMs, again.Step.PatienceMs));
    }

    [Fact]
    public void Requests_BeyondHalfTheWindow_DoNotWaitForHeldKeys()
    {
        var rig = new Rig(new KvClientOptions { Seeds = [Messages.Address(1)], InFlightPerStoreMax = 4 });
        Enumerable.Range(0, 4).ToList().ForEach(_ => rig.Get("a"));

        Assert.Equal([null, null, 0u, 0u], Enumerable.Range(0, 4).Select(_ => rig.Expect(storeId: 1).Wait?.MaxMs));
    }

    /// <summary>It may have taken effect: run again, it would take effect twice.</summary>
    [Fact]
    public void Decide_MayHaveBeenExecutedAndIsForgotten_EndsUndetermined()
    {
        var rig = new Rig();
        CommitOperation commit = rig.Submit(TwoPuts());
        rig.ReplyWrite(1, rig.Expect(storeId: 1));
        Assert.Equal(StepKind.Decide, rig.Expect(storeId: 2).Step.Kind);
        rig.Disconnect(2);

        for (int answered = 0; !commit.IsCompleted && answered < 100; answered++)
        {
            (string address, Request request) = rig.ExpectAnySoon(withinMs: 20_000);
            Assert.NotEqual(StepKind.Hold, request.Step?.Kind);
            rig.Reply(address, new Response
            {
                Id = request.Id,
                RegionTime = rig.RegionTime,
                Error = new RegionError { Message = "forgotten", Undetermined = new Undetermined() },
            });
        }

        Assert.IsType<KvUndeterminedException>(commit.Error);
    }

    /// <summary>Half of a Decide would commit the transaction without the other half.</summary>
    [Fact]
    public void Decide_WhoseRegionWasSplit_IsNeverSentInParts()
    {
        var rig = new Rig();
        CommitOperation commit = rig.Submit(new CommitOperation([Put("a"), Put("n"), Put("z")]));
        rig.ReplyWrite(1, rig.Expect(storeId: 1));
        Request whole = rig.Expect(storeId: 2);
        RegionRoute[] parts =
            [Messages.Route(20, "m", "t", leader: 2, version: 2), Messages.Route(21, "t", "", leader: 3, version: 2)];

        rig.ReplyError(2, whole, new RegionError { EpochNotMatch = new EpochNotMatch { CurrentRegions = { parts } } });

        while (!commit.IsCompleted)
        {
            (string address, Request request) = rig.ExpectAnySoon();
            bool isSameAttempt = request.Step.Identity?.Sequence == whole.Step.Identity.Sequence;
            Assert.False(request.Step.Kind == StepKind.Decide && isSameAttempt);
            rig.Reply(address, request.Step.Kind == StepKind.Ask
                ? Aborted(rig, request)
                : new Response { Id = request.Id, RegionTime = rig.RegionTime, Write = new WriteResult() });
        }

        Assert.True(commit.Committed);
    }

    /// <summary>A key may be created and deleted between two looks, which no revision would show.</summary>
    [Fact]
    public void ReadOnlyTransaction_ThatSawAKeyAbsent_HoldsItsKeys()
    {
        var draft = new TransactionDraft();
        draft.NoteRead("a"u8, revision: 5);
        draft.NoteRead("z"u8, revision: 0);
        var rig = new Rig();

        rig.Submit(draft.Commit(out _)!);

        Assert.Equal(StepKind.Hold, rig.Expect(storeId: 1).Step?.Kind);
    }

    private static Request NextGet(Rig rig)
    {
        Request request = rig.ExpectSoon(storeId: 1);
        Assert.Equal("a", request.Get?.Key.ToStringUtf8());
        return request;
    }

    private static CommitOperation TwoPuts() => new([Put("a"), Put("z")]);

    private static Mutation Put(string key) => new()
    {
        Kind = MutationKind.Put,
        Key = ByteString.CopyFromUtf8(key),
        Value = ByteString.CopyFromUtf8("1"),
    };

    private static RegionError HeldBySomebody(string key, bool isLate = true) => new()
    {
        Message = "a transaction holds the key",
        KeyHeld = new KeyHeld
        {
            Key = ByteString.CopyFromUtf8(key),
            Anchor = ByteString.CopyFromUtf8("z"),
            IsLate = isLate,
            Transaction = new TransactionId { Session = ByteString.CopyFrom(new byte[16]), Sequence = 9, Stamp = 1 },
        },
    };

    private static Response Aborted(Rig rig, Request ask) => new()
    {
        Id = ask.Id,
        RegionTime = rig.RegionTime,
        Write = new WriteResult { Outcome = WriteOutcome.TransactionAborted },
    };
}
