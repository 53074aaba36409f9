using System.Text.Json;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

public sealed class OperatorCommandTests
{
    private readonly CtlRun _ctl = new();
    private AddOperatorRequest? _sent;

    public OperatorCommandTests()
    {
        _ctl.Administration.Answer(AdminMethods.OperatorList, static request => new OperatorListResponse
        {
            Operators = { request.Ended ? Ended(5, "store 4 is silent") : Open(7) },
        });
        _ctl.Administration.Answer(AdminMethods.AddOperator, request =>
        {
            _sent = request;
            return new AddOperatorResponse { Operator = Open(8) };
        });
    }

    [Fact]
    public async Task List_ShowsWhatIsOpen_OrWhatHasEnded()
    {
        Assert.Equal(
            "7\t10\tchange-peers\tfrom store 1 to 4\tstore 1 is drained\t"
                + "normal\tfalse\t1500\t1/2\t600000\tstore 4 is busy\n",
            (await _ctl.RunAsync("operator", "list")).Output);
        Assert.Equal(
            "5\t10\tchange-peers\tfrom store 1 to 4\tstore 1 is drained\tnormal\tfalse\t1500\t900\tstore 4 is silent\n",
            (await _ctl.RunAsync("operator", "list", "--ended")).Output);
        JsonElement json = JsonDocument.Parse(
            (await _ctl.RunAsync("operator", "list", "-o", "json")).Output).RootElement;
        Assert.Equal("promote", json[0].GetProperty("steps")[1].GetProperty("what").GetString());
    }

    [Fact]
    public async Task Show_FindsOpenAndEndedOnes()
    {
        string open = (await _ctl.RunAsync("operator", "show", "7")).Output;
        Assert.Contains("state\topen\ntook_ms\t-\n", open, StringComparison.Ordinal);
        Assert.EndsWith("\nadd a learner\ttrue\npromote\tfalse\n", open, StringComparison.Ordinal);

        string ended = (await _ctl.RunAsync("operator", "show", "5", "-o", "table")).Output;
        Assert.Matches("state +not done\n", ended);
        Assert.Matches("failure +store 4 is silent\n", ended);
        (await _ctl.RunAsync("operator", "show", "6")).FailedWith(1, "operator 6 is neither in progress", "--ended");
    }

    [Fact]
    public async Task Cancel_NamesTheOperator()
    {
        CancelOperatorRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.CancelOperator, request =>
        {
            sent = request;
            return new CancelOperatorResponse { Operator = Ended(request.OperatorId, "cancelled") };
        });

        Assert.StartsWith(
            "done\ttrue\nid\t7\n", (await _ctl.RunAsync("operator", "cancel", "7")).Output, StringComparison.Ordinal);
        Assert.Equal(new CancelOperatorRequest { OperatorId = 7 }, sent);
        await _ctl.RunAsync("operator", "cancel", "7", "--dry-run");
        Assert.True(sent!.DryRun);
    }

    [Fact]
    public async Task Add_SendsWhatTheRegionCommandsWouldWaitFor()
    {
        Assert.StartsWith(
            "done\ttrue\nid\t8\n", await AddAsync("transfer-leader", "10", "3"), StringComparison.Ordinal);
        Assert.Equal(new TransferLeaderRequest { RegionId = 10, StoreId = 3 }, _sent!.TransferLeader);

        await AddAsync("move-peer", "--region", "10", "--from", "1", "--to", "4");
        Assert.Equal(
            Peers(10, (PeerChangeKind.AddVoter, 4), (PeerChangeKind.Remove, 1)), _sent.ChangePeers);

        await AddAsync("add-peer", "--region", "10", "--store", "4");
        Assert.Equal(Peers(10, (PeerChangeKind.AddVoter, 4)), _sent.ChangePeers);

        await AddAsync("remove-peer", "--region", "10", "--store", "4");
        Assert.Equal(Peers(10, (PeerChangeKind.Remove, 4)), _sent.ChangePeers);

        await AddAsync("split", "--key", "m", "--key", "b");
        Assert.Equal(
            new SplitRegionRequest { SplitKeys = { ByteString.CopyFromUtf8("b"), ByteString.CopyFromUtf8("m") } },
            _sent.SplitRegion);

        await AddAsync("merge", "--region", "10", "--into", "11");
        Assert.Equal(new MergeRegionsRequest { RegionId = 10, IntoRegionId = 11 }, _sent.MergeRegions);
    }

    [Fact]
    public async Task Add_WithNothingToDo_SaysThatNothingIsBegun()
    {
        _ctl.Administration.Answer(AdminMethods.AddOperator, _ => new AddOperatorResponse());

        Assert.Equal("done\tfalse\n", await AddAsync("transfer-leader", "10", "3"));
    }

    [Fact]
    public async Task Add_WithoutAnAnswer_IsNotKnown()
    {
        _ctl.Administration.Answer(
            AdminMethods.AddOperator, _ => throw new KvUndeterminedException("check the region"));

        (await _ctl.RunAsync("operator", "add", "split", "--region", "10")).FailedWith(4, "check the region");
    }

    /// <summary>The region as it is, as the region commands show it, and nothing begun.</summary>
    [Fact]
    public async Task Add_AsDryRun_ChecksWhatTheRegionCommandsCheck()
    {
        var region = new RegionStatus { LeaderStoreId = 1, Region = new Region { Id = 10 } };
        var asked = new List<IMessage>();
        T Look<T>(IMessage wish, T answer)
        {
            asked.Add(wish);
            return answer;
        }

        _ctl.Administration.Answer(
            AdminMethods.TransferLeader,
            wish => Look(wish, new TransferLeaderResponse { LeaderStoreId = 1, Term = 6 }));
        _ctl.Administration.Answer(
            AdminMethods.ChangePeers, wish => Look(wish, new ChangePeersResponse { Region = region }));
        _ctl.Administration.Answer(
            AdminMethods.SplitRegion, wish => Look(wish, new SplitRegionResponse { Regions = { region } }));
        _ctl.Administration.Answer(
            AdminMethods.MergeRegions, wish => Look(wish, new MergeRegionsResponse { Region = region }));

        Assert.Equal(
            "done\tfalse\nregion_id\t10\nleader_store_id\t1\nterm\t6\n",
            await AddAsync("transfer-leader", "10", "3", "--dry-run"));
        foreach (string line in (string[])
            [
                "add-peer --region 10 --store 4", "remove-peer --region 10 --store 1",
                "move-peer --region 10 --from 1 --to 4", "split --key m", "merge --region 10 --into 11",
            ])
        {
            Assert.StartsWith(
                "done\tfalse\n", await AddAsync([.. line.Split(' '), "--dry-run"]), StringComparison.Ordinal);
        }

        Assert.Equal(6, asked.Count);
        Assert.Equal(new TransferLeaderRequest { RegionId = 10, StoreId = 3, DryRun = true }, asked[0]);
        Assert.Equal(new MergeRegionsRequest { RegionId = 10, IntoRegionId = 11, DryRun = true }, asked[5]);
        Assert.Null(_sent);
    }

    [Theory]
    [InlineData("show", "operator")]
    [InlineData("cancel x", "operator: 'x' is not an id")]
    [InlineData("add frobnicate", "'frobnicate'")]
    [InlineData("add split", "split needs --region")]
    [InlineData("add move-peer --region 10 --from 1", "--to")]
    [InlineData("add move-peer --region 10 --from 1 --to 1", "both store 1")]
    public async Task WrongCommandLine_IsRefusedByName(string line, string part) =>
        (await _ctl.RunAsync(["operator", .. line.Split(' ')])).FailedWith(2, part);

    private static ChangePeersRequest Peers(ulong region, params (PeerChangeKind Kind, ulong Store)[] changes)
    {
        var request = new ChangePeersRequest { RegionId = region };
        request.Changes.AddRange(changes.Select(
            static change => new PeerChange { Kind = change.Kind, StoreId = change.Store }));
        return request;
    }

    private static OperatorStatus Open(ulong id) => new()
    {
        Id = id,
        RegionId = 10,
        Kind = "change-peers",
        What = "from store 1 to 4",
        Reason = "store 1 is drained",
        Priority = "normal",
        BeganMsAgo = 1_500,
        TimeoutMs = 600_000,
        LastRefusal = "store 4 is busy",
        Steps = { new OperatorStep { What = "add a learner", Done = true }, new OperatorStep { What = "promote" } },
    };

    private static OperatorStatus Ended(ulong id, string failure)
    {
        OperatorStatus status = Open(id);
        status.TookMs = 900;
        status.Failure = failure;
        return status;
    }

    private async Task<string> AddAsync(params string[] args)
    {
        CtlResult result = await _ctl.RunAsync(["operator", "add", .. args]);
        Assert.Equal("", result.Error);
        return result.Output;
    }
}
