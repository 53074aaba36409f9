using System.Text.Json;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

public sealed class RegionChangeCommandTests
{
    private readonly CtlRun _ctl = new();
    private readonly List<UnsafeRecoverRequest> _recovered = [];

    public RegionChangeCommandTests() => _ctl.Administration.Answer(AdminMethods.UnsafeRecover, request =>
    {
        _recovered.Add(request);
        return new UnsafeRecoverResponse();
    });

    [Fact]
    public async Task Split_SendsKeysInOrder_AndShowsWhatTheRegionHasBecome()
    {
        SplitRegionRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.SplitRegion, request =>
        {
            sent = request;
            return new SplitRegionResponse { Regions = { Region(10, "", "m"), Region(31, "m", "") } };
        });

        CtlResult result = await _ctl.RunAsync("region", "split", "--key", "m", "--key", "0x62");

        Assert.Equal(0, result.ExitCode);
        Assert.Equal(["b", "m"], sent!.SplitKeys.Select(static key => key.ToStringUtf8()));
        Assert.Equal((0UL, 0u, false), (sent.RegionId, sent.Count, sent.DryRun));
        string[] lines = result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal("done\ttrue", lines[0]);
        Assert.StartsWith("10\ttext:\tm\t1\t1,2\t", lines[1], StringComparison.Ordinal);
        Assert.StartsWith("31\tm\ttext:\t1\t1,2\t", lines[2], StringComparison.Ordinal);
        Assert.Equal(TimeSpan.FromMinutes(1), _ctl.Connection!.Timeout);
    }

    [Fact]
    public async Task Split_ByCount_AsDryRun()
    {
        SplitRegionRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.SplitRegion, request =>
        {
            sent = request;
            return new SplitRegionResponse { Regions = { Region(10, "", "") } };
        });

        ulong keys = 4;
        _ctl.Administration.Answer(
            AdminMethods.RegionShow, _ => new RegionShowResponse { Status = new RegionStatus { Keys = keys } });

        CtlResult result = await _ctl.RunAsync(
            "region", "split", "--region", "10", "--count", "4", "--dry-run", "--timeout", "5s", "-o", "json");

        Assert.Equal((10UL, 4u, true), (sent!.RegionId, sent.Count, sent.DryRun));
        Assert.Contains("\"done\"", result.Output, StringComparison.Ordinal);
        Assert.Contains("false", result.Output, StringComparison.Ordinal);
        Assert.Equal(TimeSpan.FromSeconds(5), _ctl.Connection!.Timeout);
        keys = 3;
        (await _ctl.RunAsync("region", "split", "--region", "10", "--count", "4", "--dry-run")).FailedWith(
            1, "region 10 holds 3 keys", "4 regions");
    }

    [Fact]
    public async Task Split_WithScatter_SpreadsWhatTheRegionHasBecome()
    {
        var scattered = new List<ScatterRegionsRequest>();
        _ctl.Administration.Answer(AdminMethods.SplitRegion, static request =>
        {
            RegionStatus[] parts = request.DryRun
                ? [Region(10, "b", "t")]
                : [Region(10, "b", "m"), Region(31, "m", "t")];
            return new SplitRegionResponse { Regions = { parts } };
        });
        _ctl.Administration.Answer(AdminMethods.ScatterRegions, request =>
        {
            scattered.Add(request);
            return new ScatterRegionsResponse { RegionCount = 2, MovesLeft = 3 };
        });

        string done = (await _ctl.RunAsync("region", "split", "--key", "m", "--scatter")).Output;
        string looked = (await _ctl.RunAsync("region", "split", "--key", "m", "--scatter", "--dry-run")).Output;
        await _ctl.RunAsync("region", "split", "--key", "m");

        Assert.StartsWith("done\ttrue\nmoves_left\t3\n10\tb\tm\t", done, StringComparison.Ordinal);
        Assert.StartsWith("done\tfalse\n10\tb\tt\t", looked, StringComparison.Ordinal);
        Assert.Equal(
            [("b", "t", false), ("b", "t", true)],
            scattered.Select(static one => (one.StartKey.ToStringUtf8(), one.EndKey.ToStringUtf8(), one.DryRun)));

        _ctl.Administration.Answer(
            AdminMethods.ScatterRegions, static _ => throw new KvException("4 regions are being spread already"));
        (await _ctl.RunAsync("region", "split", "--key", "m", "--scatter")).FailedWith(
            1, "was split into 2", "4 regions are being spread already", "region scatter");
    }

    [Fact]
    public async Task Merge_ShowsTheRegionThatGoesOn()
    {
        MergeRegionsRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.MergeRegions, request =>
        {
            sent = request;
            return new MergeRegionsResponse { Region = Region(31, "", "") };
        });

        CtlResult result = await _ctl.RunAsync("region", "merge", "--region", "10", "--into", "31");

        Assert.Equal((10UL, 31UL, false), (sent!.RegionId, sent.IntoRegionId, sent.DryRun));
        Assert.StartsWith("done\ttrue\n31\ttext:\ttext:\t1\t1,2\t", result.Output, StringComparison.Ordinal);
        Assert.Equal(TimeSpan.FromMinutes(12), _ctl.Connection!.Timeout);
    }

    [Fact]
    public async Task UnsafeRecover_AsksForYesOrDryRun_AndOnlyShowsWithTheLatter()
    {
        LoseMostOfRegion10();

        CtlResult neither = await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2,3");
        Assert.Equal(2, neither.ExitCode);
        Assert.Contains("check with --dry-run first", neither.Error, StringComparison.Ordinal);
        CtlResult result = await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2,3", "--dry-run");

        Assert.Equal("done\tfalse\n10\ttext:\tm\t1\t2 of 3\t77\nm\ttext:\n", result.Output);
        string text = (await _ctl.RunAsync("unsafe", "recover", "--dry-run", "-o", "json")).Output;
        JsonElement json = JsonDocument.Parse(text).RootElement.GetProperty("regions")[0];
        Assert.Equal((2, 3), (json.GetProperty("lost_voters").GetInt32(), json.GetProperty("voters").GetInt32()));
        string table = (await _ctl.RunAsync("unsafe", "recover", "--dry-run", "-o", "table")).Output;
        Assert.Contains("2 of 3", table, StringComparison.Ordinal);
        Assert.Empty(_recovered);

        // Damaged peers on living stores need no store to be lost.
        Assert.Equal(result.Output, (await _ctl.RunAsync("unsafe", "recover", "--dry-run")).Output);
    }

    [Fact]
    public async Task UnsafeRecover_FailedStoreOutOfReach_NeedsSurelyOff()
    {
        UnsafeSurveyResponse survey = Survey();
        survey.KnownStores.Add(new StoreInfo { Id = 2, ClientAddress = "b:1" });
        survey.SilentStores.Add(2);
        int asked = 0;
        _ctl.Administration.Answer(
            AdminMethods.UnsafeSurvey,
            _ => asked++ % 2 == 0 ? survey : throw new KvTimeoutException("store 2 did not answer"));

        (await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2", "--dry-run")).FailedWith(
            1, "store 2 was named as lost", "--surely-off", "store 2 did not answer");
        CtlResult vouched = await _ctl.RunAsync(
            "unsafe", "recover", "--failed-stores", "2", "--dry-run", "--surely-off");
        Assert.Equal((0, 4), (vouched.ExitCode, asked));
    }

    [Theory]
    [InlineData("--yes")]
    [InlineData("--dry-run")]
    public async Task UnsafeRecover_NothingLostItsMajority_SaysThatNothingWasDone(string how)
    {
        UnsafeSurveyResponse survey = Survey();
        survey.GoneStores.Add(2);
        _ctl.Administration.Answer(AdminMethods.UnsafeSurvey, _ => survey);
        CtlResult lacking = await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2", how);
        survey.Peers[0].Region.EndKey = ByteString.CopyFrom(KeySpace.UserEnd);
        CtlResult result = await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2", how);

        // The first survey has no replica of any key.
        Assert.Equal((how == "--yes" ? 1 : 0, 0), (lacking.ExitCode, result.ExitCode));
        Assert.Contains("no replica left: bring a store back", lacking.Error, StringComparison.Ordinal);
        Assert.Contains("nothing to recover, and no store is declared lost", result.Error, StringComparison.Ordinal);
        Assert.Empty(_recovered);
    }

    [Fact]
    public async Task UnsafeRecover_RegionStaysAsItIs_FailsAndNamesIt()
    {
        LoseMostOfRegion10();
        (await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2,3", "--yes"))
            .FailedWith(1, "regions that are not recovered yet: 1, such as region 10");
        Assert.Equal(
            new UnsafeRecoverRequest
            {
                RegionId = 10,
                StartKey = ByteString.CopyFrom(KeySpace.UserStart),
                EndKey = ByteString.CopyFrom(KeySpace.ToInternal("m"u8)),
                LostStores = { 2, 3 },
            },
            _recovered[0]);
    }

    [Theory]
    [InlineData("add-peer", PeerChangeKind.AddVoter)]
    [InlineData("add-learner", PeerChangeKind.AddLearner)]
    [InlineData("promote", PeerChangeKind.Promote)]
    [InlineData("remove-peer", PeerChangeKind.Remove)]
    public async Task OneChange_NamesRegionAndStore(string command, PeerChangeKind kind)
    {
        ChangePeersRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.ChangePeers, request =>
        {
            sent = request;
            return new ChangePeersResponse { Region = Region(request.RegionId, "", "") };
        });

        CtlResult result = await _ctl.RunAsync("region", command, "--region", "10", "--store", "4");

        Assert.Equal(new PeerChange { Kind = kind, StoreId = 4 }, Assert.Single(sent!.Changes));
        Assert.Equal(
            "done\ttrue\nregion_id\t10\nleader_store_id\t1\nepoch\t1.2\n101\t1\tvoter\n102\t2\tlearner\n",
            result.Output);
        Assert.Equal(TimeSpan.FromMinutes(11), _ctl.Connection!.Timeout);
    }

    [Fact]
    public async Task ChangePeers_AddsBeforeItRemoves()
    {
        ChangePeersRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.ChangePeers, request =>
        {
            sent = request;
            return new ChangePeersResponse { Region = Region(request.RegionId, "", "") };
        });

        await _ctl.RunAsync("region", "change-peers", "--region", "10", "--remove", "1,2", "--add", "4", "5");

        Assert.Equal(
            [(PeerChangeKind.AddVoter, 4UL), (PeerChangeKind.AddVoter, 5UL),
                (PeerChangeKind.Remove, 1UL), (PeerChangeKind.Remove, 2UL)],
            sent!.Changes.Select(static change => (change.Kind, change.StoreId)));
    }

    [Fact]
    public async Task MovePeer_AddsThereBeforeItRemovesHere()
    {
        ChangePeersRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.ChangePeers, request =>
        {
            sent = request;
            return new ChangePeersResponse { Region = Region(request.RegionId, "", "") };
        });

        await _ctl.RunAsync("region", "move-peer", "--region", "10", "--from", "1", "--to", "4", "--dry-run");

        Assert.Equal(
            [(PeerChangeKind.AddVoter, 4UL), (PeerChangeKind.Remove, 1UL)],
            sent!.Changes.Select(static change => (change.Kind, change.StoreId)));
        Assert.True(sent.DryRun);
    }

    [Theory]
    [InlineData("", "", "")]
    [InlineData("--prefix a", "a", "b")]
    [InlineData("--start c --end d", "c", "d")]
    public async Task Scatter_SendsTheRange(string options, string start, string end)
    {
        ScatterRegionsRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.ScatterRegions, request =>
        {
            sent = request;
            return new ScatterRegionsResponse { RegionCount = 4, MovesLeft = 3 };
        });

        CtlResult result = await _ctl.RunAsync(
            ["region", "scatter", .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);

        Assert.Equal((start, end, false), (sent!.StartKey.ToStringUtf8(), sent.EndKey.ToStringUtf8(), sent.DryRun));
        Assert.Equal("done\ttrue\nregion_count\t4\nmoves_left\t3\n", result.Output);
    }

    [Theory]
    [InlineData("scatter --prefix a --start b", "--prefix is a range of its own")]
    [InlineData("scatter --start a --end a", "the range is empty")]
    [InlineData("move-peer --region 10 --from 4 --to 4", "both store 4")]
    [InlineData("split", "split needs --region")]
    [InlineData("split --region x", "'x' is not an id")]
    [InlineData("split --region 10 --count 1", "'1' is not a number from 2 to 65")]
    [InlineData("split --region 10 --count 2 --key a", "leave it out when --key is given")]
    [InlineData("split --key 0xabc", "--key:")]
    [InlineData("add-peer --store 4", "--region")]
    [InlineData("remove-peer --region 10", "--store")]
    [InlineData("change-peers --region 10", "needs --add or --remove")]
    [InlineData("change-peers --region 10 --add 4,zero", "--add: 'zero' is not an id")]
    public async Task WrongCommandLine_IsRefusedByName(string line, string part) =>
        (await _ctl.RunAsync(["region", .. line.Split(' ')])).FailedWith(2, part);

    [Fact]
    public async Task Refusals_AreOneLine()
    {
        _ctl.Administration.Answer(
            AdminMethods.SplitRegion,
            _ => throw new KvException("region 10 is being split already (said 127.0.0.1:1)"));
        _ctl.Administration.Answer(
            AdminMethods.ChangePeers, _ => throw new KvUndeterminedException("check the region"));
        (await _ctl.RunAsync("region", "split", "--region", "10")).FailedWith(1, "being split already");
        (await _ctl.RunAsync("region", "promote", "--region", "10", "--store", "2"))
            .FailedWith(4, "check the region");
    }

    [Fact]
    public async Task InterruptedChange_SaysThatItMayContinue()
    {
        _ctl.Administration.Answer(AdminMethods.ChangePeers, _ => throw new OperationCanceledException());

        (await _ctl.RunAsync("region", "promote", "--region", "10", "--store", "2"))
            .FailedWith(130, "continues if it has started", "kvctl operator list");
    }

    /// <summary>Two of its three voters are gone, and nothing is left of the keys behind it.</summary>
    private void LoseMostOfRegion10()
    {
        UnsafeSurveyResponse survey = Survey();
        survey.GoneStores.AddRange([2, 3]);
        survey.Peers.Add(new UnsafePeer
        {
            LastIndex = 77,
            Region = new Region
            {
                Id = 10,
                StartKey = ByteString.CopyFrom(KeySpace.UserStart),
                EndKey = ByteString.CopyFrom(KeySpace.ToInternal("m"u8)),
                Epoch = new RegionEpoch { ConfVersion = 1, Version = 1 },
                Peers = { new Peer { StoreId = 1 }, new Peer { StoreId = 2 }, new Peer { StoreId = 3 } },
            },
        });
        _ctl.Administration.Answer(AdminMethods.UnsafeSurvey, _ => survey);
    }

    /// <summary>What store 1 says, which leads the system region alone.</summary>
    private static UnsafeSurveyResponse Survey() => new()
    {
        Store = new StoreInfo { Id = 1, ClientAddress = "a:1" },
        Peers =
        {
            new UnsafePeer
            {
                Led = true,
                Region = new Region
                {
                    Id = 1,
                    StartKey = ByteString.CopyFrom(KeySpace.SystemStart),
                    EndKey = ByteString.CopyFrom(KeySpace.SystemEnd),
                    Epoch = new RegionEpoch { ConfVersion = 1, Version = 1 },
                    Peers = { new Peer { StoreId = 1 } },
                },
            },
        },
    };

    private static RegionStatus Region(ulong id, string start, string end) => new()
    {
        LeaderStoreId = 1,
        Region = new Region
        {
            Id = id,
            StartKey = ByteString.CopyFromUtf8(start),
            EndKey = ByteString.CopyFromUtf8(end),
            Epoch = new RegionEpoch { ConfVersion = 1, Version = 2 },
            Peers =
            {
                new Peer { Id = 101, StoreId = 1 }, new Peer { Id = 102, StoreId = 2, Role = PeerRole.Learner },
            },
        },
    };
}
