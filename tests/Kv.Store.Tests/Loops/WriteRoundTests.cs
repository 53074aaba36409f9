using Kv.Store.Peers;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Loops;

/// <summary>Writes of one region behind those of another, whose log write is under way.</summary>
public sealed class WriteRoundTests : IDisposable
{
    private readonly StoreGroup _group = new(1, regions: 2);
    private readonly ulong _before;

    public WriteRoundTests()
    {
        _group.Pass(1_000);
        _group.Write("a", "first");
        _group.Write("z", "first");
        _before = _group[1].Show(3).LogLast;
    }

    private bool IsProposed => _group[1].Show(3).LogLast > _before;

    public void Dispose() => _group.Dispose();

    [Theory]
    [InlineData(WriteProposals.GatherBehindMin - 1, 1, true)]
    [InlineData(WriteProposals.GatherBehindMin, 1, false)]
    [InlineData(WriteProposals.GatherBehindMin, 64 * 1024, true)]
    public void Write_WaitsOnlyIfSmallAndBehindMany_AndNotForLong(int writes, int bytes, bool goesAtOnce)
    {
        PutBehind(writes, bytes);
        Assert.Equal(goesAtOnce, IsProposed);

        _group.Pass(_group.Options.TickMs);

        Assert.True(IsProposed);
    }

    [Fact]
    public void LogBecomesIdle_GatheredWritesFollowAtOnce()
    {
        StoreGroup.Answer write = PutBehind(WriteProposals.GatherBehindMin, 1);

        _group[1].Held.Clear();
        _group.Settle();

        Assert.NotEqual(0UL, write.Revision);
    }

    [Fact]
    public void Write_BehindEntriesThatWaitOnlyForFollowers_JoinsTheNextLogWrite()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        foreach (ulong follower in new ulong[] { 1, 2, 3 }.Except([leader]))
        {
            group[follower].Held.Add("log");
        }

        for (int i = 0; i < WriteProposals.GatherBehindMin; i++)
        {
            group.Put(leader, "a", $"{i}");
        }

        group.Settle();
        ulong before = group[leader].Show().LogLast;
        group.Put(leader, "a", "next");
        group.Settle();

        Assert.Equal(before + 1, group[leader].Show().LogLast);
    }

    private StoreGroup.Answer PutBehind(int writes, int bytes)
    {
        _group[1].Held.Add("log");
        for (int i = 0; i < writes; i++)
        {
            _group.Put(1, "a", $"{i}");
        }

        _group.Settle();
        StoreGroup.Answer write = _group.Put(1, "z", new string('x', bytes));
        _group[1].Show();
        return write;
    }
}
