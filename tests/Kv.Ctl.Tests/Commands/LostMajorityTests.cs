using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Data;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

/// <summary>Recovery without a majority is advised only when stores say that the majority is gone.</summary>
public sealed class LostMajorityTests
{
    private readonly CtlRun _ctl = new();

    public LostMajorityTests() => _ctl.Administration.Answer(
        AdminMethods.StoreList,
        static _ => throw new KvUnavailableException("no leader") { IsPlacementMissing = true });

    [Fact]
    public async Task PlacementMissing_StoresHearEachOther_AdvisesTimeAlone()
    {
        _ctl.Administration.Answer(AdminMethods.UnsafeSurvey, static _ => Survey(1));

        CtlResult result = await _ctl.RunAsync("store", "list", "--timeout", "50ms");

        result.FailedWith(1, "no leader", "try again", "--timeout");
        Assert.DoesNotContain("unsafe", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PlacementMissing_NobodySaysWhy_AdvisesTimeAlone()
    {
        CtlResult result = await _ctl.RunAsync("store", "list");

        result.FailedWith(1, "no leader", "try again");
        Assert.DoesNotContain("unsafe", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PlacementMissing_MostVotersAreOnSilentStores_NamesThemAndTheWayOut()
    {
        _ctl.Administration.Answer(AdminMethods.UnsafeSurvey, static _ => Survey(1, 2, 3));

        (await _ctl.RunAsync("store", "list")).FailedWith(
            1, "no leader", "start them again", "kvctl unsafe recover --failed-stores 2,3 --dry-run");
    }

    [Fact]
    public void OneVoterOfThreeIsSilent_IsNoLostMajority() => Assert.Null(LostMajority.Judge([Survey(1, 3)]));

    [Fact]
    public void StoreThatAnswers_IsNotUnheard_WhateverACutOffOneSays() =>
        Assert.Null(LostMajority.Judge([Survey(1, 2, 3), Survey(2, 1), Survey(3, 1)]));

    [Fact]
    public void RegionThatIsLed_HasItsMajority()
    {
        UnsafeSurveyResponse survey = Survey(1, 2, 3);
        survey.Peers[0].Led = true;

        Assert.Null(LostMajority.Judge([survey]));
    }

    [Fact]
    public void DamagedVoters_CountAsLost_WithoutAStoreToName()
    {
        UnsafeSurveyResponse second = Survey(2);
        second.Peers.Clear();
        second.StoppedPeers.Add(12);
        UnsafeSurveyResponse third = Survey(3);
        third.Peers.Clear();
        third.StoppedPeers.Add(13);

        Assert.Empty(LostMajority.Judge([Survey(1), second, third])!.UnheardStores);
    }

    [Fact]
    public async Task Recovery_ThatFailsForOneRegion_StillRecoversTheOthers()
    {
        HashSet<ulong> recovered = [];
        _ctl.Administration.Answer(AdminMethods.UnsafeSurvey, _ =>
        {
            UnsafeSurveyResponse survey = Survey(1, 2, 3);
            foreach (byte id in (byte[])[7, 8])
            {
                UnsafePeer peer = survey.Peers[0].Clone();
                peer.Region.Id = id;
                peer.Region.StartKey = Google.Protobuf.ByteString.CopyFrom(2, id);
                peer.Region.EndKey = Google.Protobuf.ByteString.CopyFrom(2, (byte)(id + 1));
                survey.Peers.Add(peer);
            }

            foreach (UnsafePeer peer in survey.Peers.Where(peer => recovered.Contains(peer.Region.Id)))
            {
                peer.Region.Peers.RemoveAt(2);
                peer.Region.Peers.RemoveAt(1);
            }

            survey.GoneStores.AddRange([2, 3]);
            return survey;
        });
        _ctl.Administration.Answer(AdminMethods.UnsafeRecover, request =>
        {
            if (request.RegionId == 7)
            {
                throw new KvException("the peer was removed");
            }

            recovered.Add(request.RegionId);
            return new UnsafeRecoverResponse();
        });

        CtlResult result = await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2,3", "--surely-off", "--yes");

        Assert.Contains("such as region 7: the peer was removed", result.Error);
        Assert.Equal([1UL, 8UL], recovered.Order());
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("done\tfalse", result.Output);
        CtlResult plan = await _ctl.RunAsync("unsafe", "recover", "--failed-stores", "2,3", "--dry-run");
        Assert.Contains("no replica left: bring a store back", plan.Error);
    }

    /// <summary>What a store of three with a voter of the system region each says.</summary>
    private static UnsafeSurveyResponse Survey(ulong store, params ulong[] silent)
    {
        var region = new Region
        {
            Id = 1,
            StartKey = Google.Protobuf.ByteString.CopyFrom(Protocol.KeySpace.SystemStart),
            EndKey = Google.Protobuf.ByteString.CopyFrom(Protocol.KeySpace.SystemEnd),
            Epoch = new RegionEpoch { ConfVersion = 1, Version = 1 },
        };
        region.Peers.AddRange(new ulong[] { 1, 2, 3 }.Select(static id => new Peer { Id = 10 + id, StoreId = id }));
        var survey = new UnsafeSurveyResponse { Store = new StoreInfo { Id = store } };
        survey.SilentStores.AddRange(silent);
        survey.Peers.Add(new UnsafePeer { Region = region, PeerId = 10 + store });
        return survey;
    }
}
