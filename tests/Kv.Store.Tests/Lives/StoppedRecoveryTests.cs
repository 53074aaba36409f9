using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Lives;
using Kv.Store.Tests.Loops;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Lives;

/// <summary>
/// Where only peers are left that may not vote, an administrator can choose one of them (Finding law).
/// </summary>
public sealed class StoppedRecoveryTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OnlyAStoppedPeerIsLeft_GoesOnWithWhatItHolds(bool engineIsOlder)
    {
        using StoreGroup group = Begin(out (SimEngineDisk, MemoryFileSystem) image);
        group[3].Kill();
        group[3].PutBack(image, engine: engineIsOlder, log: !engineIsOlder);
        group[1].Kill();
        group[2].Kill();
        group[3].Start();
        group.Pass(3_000);

        UnsafeSurveyResponse? survey = null;
        group[3].Store!.Survey(told => survey = told);
        group.Pass(100);
        Assert.Empty(survey!.Peers);
        Assert.Equal(2UL, Assert.Single(survey.Stopped).Region.Id);
        Recover(group);
        Assert.Equal("early", Read(group, "first"));
        Assert.Null(group[3].Failure);
    }

    [Fact]
    public void OldCopy_IsStartedAllTheSame_VotesForNobodyUntilItIsChosen()
    {
        using StoreGroup group = Begin(out (SimEngineDisk, MemoryFileSystem) image);
        group[3].Kill();
        group[3].PutBack(image);
        group[3].Start();
        group.Pass(2_000);
        Assert.IsType<StoreLostException>(group[3].Failure);
        group[3].Kill();
        Assert.Throws<StoreLostException>(group[3].Start);
        group[3].Kill();

        group.Options = group.Options with { AcceptsOldCopy = true };
        group[1].Kill();
        group[2].Kill();
        group[3].Start();
        group.Pass(3_000);
        Assert.False(group.PassUntil(() => group[3].Store!.Regions().Count > 0, 2_000));
        Recover(group);
        Assert.Equal("early", Read(group, "first"));
    }

    private static StoreGroup Begin(out (SimEngineDisk Engine, MemoryFileSystem Files) image)
    {
        var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Put(leader, "first", "early");
        group.Pass(2_500);
        image = group[3].TakeImage();
        group.Put(group.AwaitLeader(), "second", "late");
        group.Pass(2_500);
        return group;
    }

    private static void Recover(StoreGroup group)
    {
        string? refusal = "not answered";
        group[3].Store!.Recover(
            new UnsafeRecoverRequest
            {
                RegionId = 2,
                StartKey = ByteString.CopyFrom(KeySpace.SystemStart),
                EndKey = ByteString.CopyFrom(KeySpace.UserEnd),
                LostStores = { 1, 2 },
            },
            answer => refusal = answer);
        group.Pass(3_000);
        Assert.Null(refusal);
    }

    private static string? Read(StoreGroup group, string key)
    {
        group.RoutesAsFounded = false;
        StoreGroup.Answer read = group.Get(3, key);
        group.Pass(500);
        Assert.Null(read.Error);
        return read.Value;
    }
}
