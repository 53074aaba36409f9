using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>A two-phase commit of "a" on store 1 and "x" on store 2, whose region decides (Outage law).</summary>
public sealed class CommitOutageTests
{
    private readonly Rig _rig = new();

    [Fact]
    public void Decide_ThatFindsNoLeader_FreesTheOtherKeys_UntilItsRegionResponds()
    {
        CommitOperation commit = Submit();
        _rig.ReplyWrite(1, _rig.Expect(storeId: 1));
        _rig.ReplyError(2, _rig.Expect(storeId: 2), new RegionError { NotLeader = new() });

        List<TransactionStep> steps = Serve(5_000, hasQuorum: false);

        Assert.Equal([(StepKind.Settle, false)], steps.Select(static step => (step.Kind, step.Committed)));
        Serve(500, hasQuorum: true);
        Assert.True(commit.Committed);
    }

    [Fact]
    public void Retry_OfTheCaller_HoldsNoKey_AndNamesTheRegion()
    {
        Submit();
        Serve(11_000, hasQuorum: false);

        CommitOperation again = Submit();

        Assert.Empty(Serve(11_000, hasQuorum: false));
        Assert.Contains("waited for region 20 ", Assert.IsType<KvTimeoutException>(again.Error).Message);
    }

    [Fact]
    public void Timeout_AfterAnErrorOfAnotherRegion_NamesTheAwaitedOne()
    {
        CommitOperation commit = Submit();
        _rig.ReplyError(1, _rig.Expect(storeId: 1), new RegionError { ServerIsBusy = new() });
        _rig.ReplyWrite(1, _rig.ExpectAnySoon().Request);
        _rig.Expect(storeId: 2);

        Exception error = commit.DescribeEnd("timed out", cause: null);

        Assert.Contains("waited for region 20 ", error.Message);
    }

    [Fact]
    public void IdleClient_HoldsNoKey_UntilTheDecidingRegionHasResponded()
    {
        _rig.AdvanceMs(5_000);

        Submit();

        Assert.Empty(Serve(100, hasQuorum: false));
    }

    [Fact]
    public void IdleClient_WhoseRegionFailsAfterItHasResponded_FreesTheOtherKeys()
    {
        _rig.AdvanceMs(5_000);
        Submit();
        _rig.Reply(2, new Response { Id = _rig.Expect(storeId: 2).Id, MultiGet = new() });

        Assert.Equal([StepKind.Hold, StepKind.Settle], Serve(1_300, hasQuorum: false).Select(static step => step.Kind));
    }

    [Fact]
    public void Decide_InDoubt_KeepsTheOtherKeys()
    {
        CommitOperation commit = Submit();
        _rig.ReplyWrite(1, _rig.Expect(storeId: 1));
        _rig.ReplyError(2, _rig.Expect(storeId: 2), new RegionError { NotLeader = new(), MaybeApplied = true });

        Assert.Empty(Serve(12_000, hasQuorum: false));
        Assert.IsType<KvUndeterminedException>(commit.Error);
    }

    private CommitOperation Submit() => _rig.Submit(new CommitOperation(
        [new() { Key = ByteString.CopyFromUtf8("a") }, new() { Key = ByteString.CopyFromUtf8("x") }]));

    /// <summary>Returns the steps that the healthy region got.</summary>
    private List<TransactionStep> Serve(int ms, bool hasQuorum)
    {
        List<TransactionStep> steps = [];
        for (int passed = 0; passed < ms; passed += 10)
        {
            _rig.AdvanceMs(10);
            while (_rig.WaitingCount > 0)
            {
                (string address, Request request) = _rig.ExpectAnySoon();
                Response response = request.RegionId == 20 && !hasQuorum ? new() { Error = new() { NotLeader = new() } }
                    : request.Step is null ? new() { MultiGet = new() }
                    : new() { Write = new() };
                response.Id = request.Id;
                _rig.Reply(address, response);
                steps.AddRange(request is { RegionId: 10, Step: { } step } ? [step] : []);
            }
        }

        return steps;
    }
}
