using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Store.Tests.Loops;

public sealed class RetriedWriteTests : IDisposable
{
    private readonly StoreGroup _group = new(3);
    private readonly ulong _leader;
    private readonly ulong _stamp;

    public RetriedWriteTests()
    {
        _leader = _group.AwaitLeader();
        StoreGroup.Answer put = _group.Put(_leader, "a", "1");
        _group.Pass(100);
        _stamp = put.Response!.RegionTime;
    }

    public void Dispose() => _group.Dispose();

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    public void Write_BehindOneThatWaitsForItsQuorum_GetsNoEntryIfItIsARetry(uint sequence, uint entries)
    {
        ulong before = _group[_leader].Show().Status.Committed;
        _group.Isolate(_leader);
        StoreGroup.Answer first = PutAndWait(sequence: 1);
        StoreGroup.Answer second = PutAndWait(sequence);
        Assert.True(first.IsOpen && second.IsOpen);

        _group.Heal();
        _group.Pass(2_000);

        Assert.Equal(before + entries, _group[_leader].Show().Status.Committed);
        Assert.True(first.Revision > 0);
        Assert.Equal(sequence == 1, first.Revision == second.Revision);
        Assert.Equal(first.Response!.Id + 1, second.Response!.Id);
    }

    [Fact]
    public void Retry_WhoseLeaderStepsDown_IsInDoubtToo()
    {
        _group.Isolate(_leader);
        StoreGroup.Answer[] attempts = [PutAndWait(sequence: 1), PutAndWait(sequence: 1)];

        _group.Pass(5_000);

        Assert.All(attempts, static attempt => Assert.True(attempt.Error!.MaybeApplied));
    }

    private StoreGroup.Answer PutAndWait(ulong sequence)
    {
        var write = new WriteCommand
        {
            Identity = new() { Session = ByteString.CopyFromUtf8("0123456789abcdef"), Sequence = sequence },
            Mutations = { new Mutation { Key = StoreGroup.KeyOf("a"), Value = ByteString.CopyFrom(new byte[5_000]) } },
        };
        write.Identity.Stamp = _stamp;
        StoreGroup.Answer answer = _group.Ask(_leader, new Request { Write = write });
        _group.Pass(300);
        return answer;
    }
}
