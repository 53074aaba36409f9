using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>When the client resolves the intents of a commit over two regions.</summary>
public sealed class DelayedCleanupTests
{
    private readonly Rig _rig = new();

    [Fact]
    public void LoneCommit_IsResolvedAtOnce()
    {
        Commit();

        Assert.Equal(StepKind.Settle, _rig.Expect(storeId: 1).Step.Kind);
    }

    [Fact]
    public void BusyClient_ResolvesWithItsNextRequest_AndBeforeIt()
    {
        CommitTwice();
        _rig.ExpectNothing();

        _rig.Get("a");

        PipelineRequest message = _rig.SentMessages[^1].Message;
        Assert.Equal((StepKind.Settle, true), (message.Requests[0].Step.Kind, message.Requests[1].Get is not null));
    }

    [Fact]
    public void BusyClient_ThatSendsNothingMore_ResolvesWithinFiveMilliseconds()
    {
        CommitTwice();

        _rig.AdvanceMs(5);

        Assert.Equal(StepKind.Settle, _rig.Expect(storeId: 1).Step.Kind);
    }

    [Fact]
    public void BusyClient_ThatSendsOnlyToOtherStores_ResolvesWithinTwentyMilliseconds()
    {
        CommitTwice();

        for (int ms = 0; ms < 20; ms += 2)
        {
            _rig.Get("y");
            _rig.ReplyGet(2, _rig.Expect(storeId: 2), value: null);
            _rig.ExpectNothing();
            _rig.AdvanceMs(2);
        }

        Assert.Equal(StepKind.Settle, _rig.Expect(storeId: 1).Step.Kind);
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(0, 0)]
    public void Commit_ThatHasWaitedForAKey_OrWhoseClockStandsStill_IsResolvedAtOnce(uint waitedMs, int tookMs)
    {
        CommitTwice(waitedMs, tookMs);

        Assert.Equal(StepKind.Settle, _rig.Expect(storeId: 1).Step.Kind);
    }

    private static Mutation Put(string key) => new() { Key = ByteString.CopyFromUtf8(key) };

    /// <summary>The second commit begins while the first is being resolved.</summary>
    private void CommitTwice(uint waitedMs = 0, int tookMs = 1)
    {
        Commit();
        _rig.Expect(storeId: 1);
        Commit(waitedMs, tookMs);
    }

    private void Commit(uint waitedMs = 0, int tookMs = 1)
    {
        CommitOperation commit = _rig.Submit(new CommitOperation([Put("a"), Put("x")]));
        _rig.Reply(1, new Response { Id = _rig.Expect(storeId: 1).Id, Write = new(), WaitedMs = waitedMs });
        _rig.AdvanceMs(tookMs);
        _rig.ReplyWrite(2, _rig.Expect(storeId: 2));
        Assert.True(commit.Committed);
    }
}
