using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Lost;

namespace Kv.Ctl.Tests.Commands;

public sealed class RecreationsTests
{
    [Theory]
    [InlineData("c", "d", 1)]
    [InlineData("b", "e", 1)]
    [InlineData("d", "e", 0)]
    [InlineData("c", "cc", 0)]
    public void Range_IsRecreated_OnlyIfTheEarlierSurveyLackedItToo(string start, string end, int count) =>
        Assert.Equal(
            count, Recreations.Next(PlanWithout("c", "d"), PlanWithout(start, end), DateTimeOffset.UtcNow).Count());

    private static UnsafeRecoveryPlan PlanWithout(string start, string end)
    {
        var survey = new UnsafeSurveyResponse { Store = new StoreInfo { Id = 1 } };
        survey.Peers.Add(PeerOf(1, KeySpace.SystemStart, KeySpace.SystemEnd));
        survey.Peers.Add(PeerOf(2, KeySpace.UserStart, KeySpace.ToInternal(ByteString.CopyFromUtf8(start).Span)));
        survey.Peers.Add(PeerOf(3, KeySpace.ToInternal(ByteString.CopyFromUtf8(end).Span), KeySpace.UserEnd));
        return UnsafeRecoveryPlan.Make([survey], new HashSet<ulong>());
    }

    private static UnsafePeer PeerOf(ulong region, byte[] start, byte[] end) => new()
    {
        Led = true,
        Region = new Region
        {
            Id = region,
            StartKey = ByteString.CopyFrom(start),
            EndKey = ByteString.CopyFrom(end),
            Epoch = new RegionEpoch { ConfVersion = 1, Version = 1 },
        },
    };
}
