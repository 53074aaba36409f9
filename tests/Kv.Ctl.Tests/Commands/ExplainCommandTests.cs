using System.Text.Json;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

/// <summary>What explains, and what is asked for most.</summary>
public sealed class ExplainCommandTests
{
    private readonly CtlRun _ctl = new();

    [Fact]
    public async Task Explain_SaysWhatIsBlockedForHowLongAndWhatToDo()
    {
        ExplainRequest? asked = null;
        _ctl.Administration.Answer(AdminMethods.Explain, request =>
        {
            asked = request;
            return new ExplainResponse
            {
                Subject = "region 10, a to m, led by store 1",
                Explanations =
                {
                    new Explanation
                    {
                        Reason = "store-silent", Text = "store 3 is silent", Next = "kvctl store show --store 3",
                        Blocks = true, MsLeft = 90_000,
                    },
                    new Explanation { Reason = "asleep", Text = "nobody asks for it" },
                },
            };
        });

        Assert.Equal(
            """
            about  region 10, a to m, led by store 1

            why   BLOCKED: store 3 is silent
            left  1 min 30 s
            next  kvctl store show --store 3

            why  nobody asks for it

            """,
            (await _ctl.RunAsync("explain", "region", "10", "-o", "table")).Output);
        Assert.Equal(new ExplainRequest { RegionId = 10 }, asked);
        Assert.Equal(
            "subject\tregion 10, a to m, led by store 1\n"
                + "store 3 is silent\t90000\tkvctl store show --store 3\ttrue\tstore-silent\n"
                + "nobody asks for it\t-\t-\tfalse\tasleep\n",
            (await _ctl.RunAsync("explain", "store", "3")).Output);
        Assert.Equal(new ExplainRequest { StoreId = 3 }, asked);
        JsonElement json = JsonDocument.Parse(
            (await _ctl.RunAsync("explain", "scheduler", "merge", "-o", "json")).Output).RootElement;
        Assert.Equal(new ExplainRequest { Scheduler = "merge" }, asked);
        JsonElement first = json.GetProperty("explanations")[0];
        Assert.True(first.GetProperty("blocks").GetBoolean());
        Assert.Equal("store 3 is silent", first.GetProperty("text").GetString());
        Assert.Equal(90_000, first.GetProperty("ms_left").GetInt32());
    }

    [Theory]
    [InlineData("explain", "explain")]
    [InlineData("explain region x", "region: 'x' is not an id")]
    [InlineData("explain scheduler", "scheduler")]
    [InlineData("hot keys", "kvctl hot keys --help")]
    [InlineData("hot regions --limit 0", "--limit: '0'")]
    public async Task WrongCommandLine_IsRefusedByName(string line, string part) =>
        (await _ctl.RunAsync(line.Split(' '))).FailedWith(2, part);

    [Fact]
    public async Task HotRegions_AsksForSoMany()
    {
        uint? asked = null;
        _ctl.Administration.Answer(AdminMethods.HotRegions, request =>
        {
            asked = request.Limit;
            return new HotRegionsResponse
            {
                Regions =
                {
                    new RegionStatus
                    {
                        RequestsPerSecond = 9_000, WritesPerSecond = 2_000, LeaderStoreId = 2,
                        Region = new Region
                        {
                            Id = 10, EndKey = ByteString.CopyFromUtf8("m"), Peers = { new Peer { StoreId = 2 } },
                        },
                    },
                },
            };
        });

        Assert.Equal(
            "10\t9000\t7000\t2000\t2\t2\t0\ttext:\tm\n",
            (await _ctl.RunAsync("hot", "regions", "--limit", "5")).Output);
        Assert.Equal(5u, asked);
        JsonElement region = JsonDocument.Parse((await _ctl.RunAsync("hot", "regions", "-o", "json")).Output)
            .RootElement[0];
        Assert.Equal(7_000, region.GetProperty("reads_per_second").GetInt32());
        Assert.Equal(2_000, region.GetProperty("writes_per_second").GetInt32());
        await _ctl.RunAsync("hot", "regions");
        Assert.Equal(0u, asked);
    }

    [Fact]
    public async Task HotStores_AreComparedWithTheMeanOfThoseThatServe()
    {
        _ctl.Administration.Answer(AdminMethods.StoreList, static _ => new StoreListResponse
        {
            Stores = { Store(1, 100), Store(2, 300), Store(3, 0, StoreState.Silent) },
        });

        Assert.Equal(
            "2\t300\t150\t200\t500\t0\tup\t-\n1\t100\t50\t0\t500\t0\tup\t-\n3\t0\t0\t0\t500\t0\tsilent\t-\n",
            (await _ctl.RunAsync("hot", "stores")).Output);
        _ctl.Administration.Answer(
            AdminMethods.StoreList, static _ => new StoreListResponse { Stores = { Store(1, 0) } });
        Assert.Equal("1\t0\t-\t0\t500\t0\tup\t-\n", (await _ctl.RunAsync("hot", "stores")).Output);
    }

    [Fact]
    public async Task HotKeys_HaveTheirShare()
    {
        _ctl.Administration.Answer(AdminMethods.HotKeys, static request => new HotKeysResponse
        {
            Samples = 200,
            Keys = { new HotKey { Key = ByteString.CopyFromUtf8("k" + request.RegionId), Samples = 50 } },
        });

        Assert.Equal("samples\t200\nk10\t50\t25\n", (await _ctl.RunAsync("hot", "keys", "10")).Output);
    }

    [Fact]
    public void LongLines_AreFoldedBetweenWords_AndLongWordsStayWhole()
    {
        using var output = new StringWriter { NewLine = "\n" };
        Report report = new Report()
            .Fact("why", "text", Cell.Of("one two three"))
            .Fact("next", "next", Cell.Of("a 127.0.0.1:7400,127.0.0.1:7401 b"));

        ReportPrinter.PrintLines(report.Facts, output, width: 13);

        Assert.Equal(
            "why   one two\n      three\nnext  a\n      127.0.0.1:7400,127.0.0.1:7401\n      b\n", output.ToString());
    }

    private static StoreStatus Store(ulong id, ulong requests, StoreState state = StoreState.Up) =>
        new()
        {
            Store = new StoreInfo { Id = id },
            RequestsPerSecond = requests,
            State = state,
            ReadsPerSecond = requests - Math.Min(requests, 100),
            WritesPerSecond = 500,
        };
}
