using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

/// <summary>Commands of several steps, and ids as arguments.</summary>
public sealed class ProcedureTests
{
    private readonly CtlRun _ctl = new();
    private readonly ClusterStatusResponse _status = new()
    {
        Complete = true,
        ProtocolVersion = ProtocolVersion.Newest - 1,
        NewestProtocol = ProtocolVersion.Newest,
        Stores = { new StoreStatus { Store = new StoreInfo { Id = 3 } } },
    };

    public ProcedureTests() => _ctl.Administration.Answer(AdminMethods.ClusterStatus, _ => _status.Clone());

    [Theory]
    [InlineData("region transfer-leader 7 3")]
    [InlineData("region transfer-leader --region 7 --store 3")]
    [InlineData("region transfer-leader --region 7 3")]
    [InlineData("region transfer-leader 7 --store 3")]
    [InlineData("region transfer-leader 3 --region 7")]
    public async Task RegionAndStore_AreArgumentsOrOptions(string line)
    {
        TransferLeaderRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.TransferLeader, request =>
        {
            sent = request;
            return new TransferLeaderResponse();
        });

        CtlResult result = await _ctl.RunAsync(line.Split(' '));

        Assert.Equal(("", 7UL, 3UL), (result.Error, sent?.RegionId, sent?.StoreId));
    }

    [Theory]
    [InlineData("store label 3 zone=a rack=b")]
    [InlineData("store label --store 3 zone=a rack=b")]
    [InlineData("store label zone=a rack=b --store 3")]
    public async Task StoreBeforeLabels_IsAnArgumentOrAnOption(string line)
    {
        RecordLabels();

        CtlResult result = await _ctl.RunAsync(line.Split(' '));

        Assert.Equal(("", 2), (result.Error, _status.Stores[0].Store.Labels.Count));
    }

    [Theory]
    [InlineData("store drain", "name the store")]
    [InlineData("store drain 3 --store 4", "given twice")]
    [InlineData("region show x", "'x' is not an id")]
    public async Task IdThatIsMissingOrTwiceThere_IsAUsageError(string line, string said) =>
        (await _ctl.RunAsync(line.Split(' '))).FailedWith(ExitCode.Usage, said);

    [Fact]
    public async Task DrainWithWait_EndsWhenNoPeerIsLeft()
    {
        StoreDrain drain = _status.Stores[0].Drain = new StoreDrain { PeersLeft = 2 };
        _ctl.Administration.Answer(AdminMethods.DrainStore, _ => new DrainStoreResponse { Store = _status.Stores[0] });
        (await _ctl.RunAsync("store", "drain", "3", "--wait", "--timeout", "1ms"))
            .FailedWith(ExitCode.Failure, "did not finish within --timeout");
        _ctl.Administration.Answer(AdminMethods.ClusterStatus, _ =>
        {
            drain.PeersLeft--;
            return _status;
        });

        CtlResult result = await _ctl.RunAsync("store", "drain", "3", "--wait");

        Assert.Equal((ExitCode.Success, 0U), (result.ExitCode, drain.PeersLeft));
    }

    [Fact]
    public async Task Finalize_KeepsTheHoldWhileAStoreIsOld()
    {
        RecordLabels();
        Assert.Contains("held\ttrue", (await UpgradeAsync("hold")).Output, StringComparison.Ordinal);

        _status.OlderStores.Add(3);
        (await UpgradeAsync("finalize")).FailedWith(ExitCode.Failure, "the hold stays");
        CtlResult held = await UpgradeAsync("status");
        Assert.Contains("finalized\tfalse\nheld\ttrue", held.Output, StringComparison.Ordinal);

        _status.OlderStores.Clear();
        _status.ProtocolVersion = ProtocolVersion.Newest;
        CtlResult finalized = await UpgradeAsync("finalize");
        Assert.Contains("finalized\ttrue\nheld\tfalse", finalized.Output, StringComparison.Ordinal);

        Task<CtlResult> UpgradeAsync(string command) => _ctl.RunAsync("upgrade", command, "-o", "plain");
    }

    [Theory]
    [InlineData(true, new[] { 0UL })]
    [InlineData(false, new[] { 0UL, 5UL })]
    public async Task PlacementMovesDuringASplit_TheRegionIsSplitOnce(bool wasCarriedOut, ulong[] versionsSent)
    {
        RegionStatus[] regions = [Region("", "")];
        var sent = new List<ulong>();
        _ctl.Administration.Answer(AdminMethods.RegionList, _ => new RegionListResponse { Regions = { regions } });
        _ctl.Administration.Answer(AdminMethods.SplitRegion, request =>
        {
            if (!request.DryRun)
            {
                sent.Add(request.Version);
                regions = wasCarriedOut || sent.Count > 1 ? [Region("", "m"), Region("m", "")] : regions;
            }

            return sent.Count == 1
                ? throw new KvUndeterminedException("placement moved")
                : new SplitRegionResponse { Regions = { regions } };
        });

        CtlResult result = await _ctl.RunAsync("region", "split", "7", "--count", "2");

        Assert.Equal((ExitCode.Success, 2), (result.ExitCode, regions.Length));
        Assert.Equal(versionsSent, sent);
    }

    [Fact]
    public async Task PlacementDiesWhileASplitWaitsForItsTurn_TheSplitResumes()
    {
        var dryRuns = new List<bool>();
        _ctl.Administration.Answer(AdminMethods.SplitRegion, request =>
        {
            dryRuns.Add(request.DryRun);
            return dryRuns.Count == 1
                ? throw new KvUndeterminedException("the connection failed")
                : new SplitRegionResponse { Regions = { Region("", "") } };
        });

        CtlResult result = await _ctl.RunAsync("region", "split", "7", "--count", "2");

        Assert.Equal(ExitCode.Success, result.ExitCode);
        Assert.Equal([true, true, false], dryRuns);
    }

    [Fact]
    public async Task Split_GetsOnlyTheTimeThatItsCheckHasLeft()
    {
        var timeouts = new List<TimeSpan>();
        _ctl.Administration.Answer(AdminMethods.SplitRegion, _ =>
        {
            timeouts.Add(_ctl.Connection!.Timeout);
            return new SplitRegionResponse { Regions = { Region("", "") } };
        });

        await _ctl.RunAsync("region", "split", "7", "--count", "2", "--timeout", "1h");

        Assert.Equal(TimeSpan.FromHours(1), timeouts[0]);
        Assert.True(timeouts[1] < timeouts[0]);
    }

    [Fact]
    public async Task LongChange_LooksForPlacementOnlyAsLongAsOtherCommands_UnlessATimeoutIsGiven()
    {
        await _ctl.RunAsync("region", "split", "7", "--count", "2");
        Assert.Equal(TimeSpan.FromSeconds(10), _ctl.Connection!.SearchTimeout);

        await _ctl.RunAsync("region", "split", "7", "--count", "2", "--timeout", "90s");
        Assert.Equal((TimeSpan.FromSeconds(90), null), (_ctl.Connection.Timeout, _ctl.Connection.SearchTimeout));
    }

    private static RegionStatus Region(string start, string end) => new()
    {
        LeaderStoreId = 3,
        Region = new Region
        {
            Id = 7,
            StartKey = ByteString.CopyFromUtf8(start),
            EndKey = ByteString.CopyFromUtf8(end),
            Epoch = new RegionEpoch { Version = 5 },
        },
    };

    private void RecordLabels() => _ctl.Administration.Answer(AdminMethods.ChangeStore, request =>
    {
        StoreStatus store = _status.Stores.Single(one => one.Store.Id == request.StoreId);
        store.Store.Labels.Clear();
        store.Store.Labels.Add(request.Labels.Where(static label => label.Value.Length > 0).ToDictionary());
        return new ChangeStoreResponse { Store = store };
    });
}
