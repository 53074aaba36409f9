using System.Text.Json;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

public sealed class StoreCommandTests
{
    private readonly CtlRun _ctl = new();
    private ChangeStoreRequest? _sent;

    public StoreCommandTests()
    {
        _ctl.Administration.Answer(
            AdminMethods.StoreList, _ => new StoreListResponse { Stores = { Store(2), Store(3) } });
        _ctl.Administration.Answer(AdminMethods.ChangeStore, request =>
        {
            _sent = request;
            return new ChangeStoreResponse { Store = Store(request.StoreId) };
        });
    }

    [Fact]
    public async Task List_ShowsLoadAndTroubles()
    {
        string plain = (await _ctl.RunAsync("store", "list")).Output;
        Assert.EndsWith("\t1500\tslow,full", plain.Split('\n')[1], StringComparison.Ordinal);

        string table = (await _ctl.RunAsync("store", "list", "-o", "table")).Output;
        Assert.Contains("requests/s", table, StringComparison.Ordinal);
        Assert.Contains("1,500", table, StringComparison.Ordinal);
        Assert.Contains("slow, full", table, StringComparison.Ordinal);
        Assert.DoesNotContain("drain", table, StringComparison.Ordinal);
        Assert.DoesNotContain("heard", table, StringComparison.Ordinal);
    }

    [Fact]
    public async Task List_NamesStoresThatShallLeadNothing()
    {
        string plain = (await _ctl.RunAsync("store", "list")).Output;
        StoreStatus evicted = Store(3);
        evicted.LeadersEvicted = true;
        _ctl.Administration.Answer(
            AdminMethods.StoreList, _ => new StoreListResponse { Stores = { Store(2), evicted } });

        JsonElement json = JsonDocument.Parse((await _ctl.RunAsync("store", "list", "-o", "json")).Output).RootElement;

        Assert.Equal(
            [false, true], json.EnumerateArray().Select(static one => one.GetProperty("leaders_evicted").GetBoolean()));
        string table = (await _ctl.RunAsync("store", "list", "-o", "table")).Output;
        Assert.Contains("leaders evicted", table, StringComparison.Ordinal);
        Assert.Equal(plain, (await _ctl.RunAsync("store", "list")).Output);
    }

    [Fact]
    public async Task Drain_IsNumbersInJson()
    {
        StoreStatus stuck = Store(3);
        stuck.Drain = new StoreDrain { PeersLeft = 7, BytesLeft = 3 << 20, Blocked = "no place to go" };
        StoreStatus moving = Store(4);
        moving.Drain = new StoreDrain { PeersLeft = 1, BytesLeft = 5, MsLeft = 4_200 };
        _ctl.Administration.Answer(
            AdminMethods.StoreList, _ => new StoreListResponse { Stores = { Store(2), stuck, moving } });

        string text = (await _ctl.RunAsync("store", "list", "-o", "json")).Output;

        JsonElement[] drains =
            [.. JsonDocument.Parse(text).RootElement.EnumerateArray().Select(static one => one.GetProperty("drain"))];
        Assert.Equal(JsonValueKind.Null, drains[0].ValueKind);
        Assert.Equal(
            """{"peers_left":7,"bytes_left":3145728,"ms_left":null,"blocked":"no place to go"}""",
            JsonSerializer.Serialize(drains[1]));
        Assert.Equal(
            """{"peers_left":1,"bytes_left":5,"ms_left":4200,"blocked":null}""", JsonSerializer.Serialize(drains[2]));
        string plain = (await _ctl.RunAsync("store", "list")).Output;
        Assert.Contains("\t1 peers with 5 B left, about 5 s\t", plain, StringComparison.Ordinal);
    }

    [Fact]
    public async Task List_ShowsRepairsAndUnwellStores_AndKeepsItsPlainColumns()
    {
        _ctl.Administration.Answer(
            AdminMethods.StoreList, _ => new StoreListResponse { Stores = { Store(2), Store(3) } });
        string plain = (await _ctl.RunAsync("store", "list")).Output;
        StoreStatus repaired = Store(2);
        repaired.Repair = new StoreDrain { PeersLeft = 4, BytesLeft = 3 << 20, MsLeft = 4_200 };
        StoreStatus unwell = Store(3);
        unwell.NotReady = "it catches up";
        unwell.WritePressure = new WritePressure { PerMille = 421 };
        _ctl.Administration.Answer(
            AdminMethods.StoreList, _ => new StoreListResponse { Stores = { repaired, unwell } });

        JsonElement json = JsonDocument.Parse((await _ctl.RunAsync("store", "list", "-o", "json")).Output).RootElement;
        string table = (await _ctl.RunAsync("store", "list", "-o", "table")).Output;

        Assert.Equal(3 << 20, json[0].GetProperty("repair").GetProperty("bytes_left").GetInt32());
        Assert.Equal("it catches up", json[1].GetProperty("not_ready").GetString());
        Assert.Equal(43, json[1].GetProperty("write_pressure_percent").GetInt32());
        Assert.Contains("about 5 s", table, StringComparison.Ordinal);
        Assert.Contains("not ready, slows writes", table, StringComparison.Ordinal);
        Assert.Equal($"{plain.TrimEnd()},not ready,slows writes\n", (await _ctl.RunAsync("store", "list")).Output);
    }

    [Fact]
    public async Task Show_IsOneStoreWithItsLabelsAndWhatPlacementSaysOfIt()
    {
        ExplainRequest? asked = null;
        _ctl.Administration.Answer(AdminMethods.Explain, request =>
        {
            asked = request;
            return new ExplainResponse
            {
                Subject = "store 3",
                Explanations = { new Explanation { Reason = "store-full", Text = "it is full", Blocks = true } },
            };
        });

        CtlResult result = await _ctl.RunAsync("store", "show", "--store", "3", "-o", "json");

        Assert.Equal(new ExplainRequest { StoreId = 3 }, asked);
        JsonElement json = JsonDocument.Parse(result.Output).RootElement;
        Assert.Equal(3, json.GetProperty("id").GetInt32());
        Assert.Equal("a", json.GetProperty("labels").GetProperty("zone").GetString());
        Assert.Equal("full", json.GetProperty("troubles")[1].GetString());
        Assert.Equal("store-full", json.GetProperty("explanations")[0].GetProperty("reason").GetString());
        string table = (await _ctl.RunAsync("store", "show", "--store", "3", "-o", "table")).Output;
        Assert.Contains("disk=ssd, zone=a\n", table, StringComparison.Ordinal);
        Assert.EndsWith("\n\nwhy  BLOCKED: it is full\n", table, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Show_OfNoStore_SaysSo() =>
        (await _ctl.RunAsync("store", "show", "--store", "9")).FailedWith(1, "no store 9", "store list");

    [Fact]
    public async Task Label_SetsSomeAndTakesOthersAway()
    {
        CtlResult result = await _ctl.RunAsync(
            "store", "label", "--store", "3", "zone=a", "rack=r1,disk=a=b", "host=", "--dry-run");

        Assert.Equal("", result.Error);
        Assert.StartsWith("done\tfalse\nid\t3\n", result.Output, StringComparison.Ordinal);
        Assert.Equal(
            new ChangeStoreRequest
            {
                StoreId = 3,
                DryRun = true,
                Labels = { ["zone"] = "a", ["rack"] = "r1", ["disk"] = "a=b", ["host"] = "" },
            },
            _sent);
        Assert.False(_sent!.HasPeerMovesMax || _sent.HasLeadersEvicted);
    }

    [Theory]
    [InlineData("default", 0)]
    [InlineData("12", 12)]
    public async Task Limit_ChangesOnlyTheLimit(string text, uint moves)
    {
        await _ctl.RunAsync("store", "limit", "--store", "3", "--peer-moves", text);

        Assert.Equal(new ChangeStoreRequest { StoreId = 3, PeerMovesMax = moves }, _sent);
    }

    [Fact]
    public async Task EvictLeaders_AndUndo_SayWhatShallBe()
    {
        await _ctl.RunAsync("store", "evict-leaders", "--store", "3");
        Assert.Equal(new ChangeStoreRequest { StoreId = 3, LeadersEvicted = true }, _sent);

        await _ctl.RunAsync("store", "evict-leaders", "--store", "3", "--undo", "--dry-run");
        Assert.Equal(new ChangeStoreRequest { StoreId = 3, LeadersEvicted = false, DryRun = true }, _sent);
    }

    [Fact]
    public async Task Remove_ShowsTheStoreAsItWas_OrWhyNot()
    {
        RemoveStoreRequest? removed = null;
        _ctl.Administration.Answer(AdminMethods.RemoveStore, request =>
        {
            removed = request;
            return new RemoveStoreResponse { Store = Store(request.StoreId) };
        });

        CtlResult result = await _ctl.RunAsync("store", "remove", "--store", "3");

        Assert.StartsWith("done\ttrue\nid\t3\n", result.Output, StringComparison.Ordinal);
        Assert.Equal(new RemoveStoreRequest { StoreId = 3 }, removed);
        _ctl.Administration.Answer(
            AdminMethods.RemoveStore, _ => throw new KvException("store 3 holds 7 peers: drain it first"));
        (await _ctl.RunAsync("store", "remove", "--store", "3")).FailedWith(1, "drain it first");
    }

    [Theory]
    [InlineData("show", "--store")]
    [InlineData("label --store 3", "label")]
    [InlineData("label --store 3 zone", "'zone' is not a label: write name=value")]
    [InlineData("label --store 3 =a", "'=a' is not a label")]
    [InlineData("label --store 3 zone=a zone=b", "label 'zone' is given twice")]
    [InlineData("limit --store 3", "--peer-moves")]
    [InlineData("limit --store 3 --peer-moves 0", "--peer-moves: '0' is not a number from 1 to 10000, nor 'default'")]
    [InlineData("evict-leaders --store x", "--store: 'x' is not an id")]
    public async Task WrongCommandLine_IsRefusedByName(string line, string part)
    {
        (await _ctl.RunAsync(["store", .. line.Split(' ')])).FailedWith(2, part);
        Assert.Null(_sent);
    }

    private static StoreStatus Store(ulong id) => new()
    {
        State = StoreState.Up,
        RequestsPerSecond = id * 500,
        Troubles = { "slow", "full" },
        Store = new StoreInfo { Id = id, ClientAddress = "a:1", Labels = { ["zone"] = "a", ["disk"] = "ssd" } },
    };
}
