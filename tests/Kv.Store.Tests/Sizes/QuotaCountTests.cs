using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Sizes;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Sizes;

public sealed class QuotaCountTests
{
    private const string Job = "t/mail#queue/ready/07/0123456789abcdef0123456789abcd07";

    [Theory]
    [InlineData(Job, "{\"attempts\":1,\"claim\":\"1\"}\nx", true, true)]
    [InlineData(Job, "{}\nx", true, true)]
    [InlineData(Job, "{}\nx", false, false)]
    [InlineData(Job, "no job", true, false)]
    [InlineData("t/mail#queue/delayed/07/1/2", "{\"attempts\": 1}\nx", false, true)]
    [InlineData("t/mail#queue/delayed/07/1/2", "{\"postponed\":1}\nx", false, true)]
    [InlineData("t/mail#queue/dead/2", "no job", false, true)]
    [InlineData("t/other", "{\"attempts\":1}\nx", true, false)]
    public void ReachedQuota_AcceptsOnlyTheWritesOfWorkers(string key, string value, bool replaces, bool isAccepted)
    {
        var quota = new Quota { Prefix = ByteString.CopyFromUtf8("t/"), BytesMax = 1, UsedBytes = 1 };
        var put = new Mutation { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
        Mutation[] check = [new() { Kind = MutationKind.Check, Key = put.Key, Expected = new() { Revision = 1 } }];
        Mutation[] write = [.. replaces ? check : [], put];

        Assert.Equal(isAccepted, Accepts(quota, write));
        Assert.False(Accepts(new Quota(quota) { JobBytes = 2, JobBytesMax = 1 }, write));
        put.Value = ByteString.CopyFromUtf8(value + new string('x', 100_000));
        Assert.False(Accepts(quota, write));
    }

    [Fact]
    public void Budget_AfterItsSavings_GivesItsShareOfTheTime()
    {
        var budget = new TimeBudget(percent: 5, savedMsMax: 100);
        int workedMs = 0;

        for (int ms = 0; ms < 60_000; ms++)
        {
            if (budget.HasTime(Instant.FromMs(ms)))
            {
                budget.Spend(Instant.FromMs(ms), nanoseconds: 1_000_000);
                workedMs++;
            }
        }

        Assert.InRange(workedMs, 3_090, 3_110);
    }

    [Fact]
    public void Count_KnowsItsLargestRows()
    {
        using var rig = new StoreRig();
        Assert.Null(rig.Ask(StoreRig.WriteRequest(Put("a", 9), Put("b", 9), Put("c", 9_999))).Error);
        var count = new RowCount(new Piece(KeySpace.UserStart, KeySpace.UserEnd), Instant.Zero, default, default);

        Assert.True(count.Continue((IEngine)rig.Engine, now: 1, static () => false));

        Assert.Equal((10_020, 10_000, 10_010), (count.Bytes, count.BytesOfLargest(1), count.BytesOfLargest(2)));

        static Mutation Put(string key, int bytes) =>
            new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[bytes]) };
    }

    private static bool Accepts(Quota quota, Mutation[] write)
    {
        var quotas = new StoreQuotas();
        quotas.Take([quota]);
        return quotas.Check(write) is null;
    }
}
