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
    [InlineData(WriteRound.WritesMin - 1, 1, true)]
    [InlineData(WriteRound.WritesMin, 1, false)]
    [InlineData(WriteRound.WritesMin, (int)WriteRound.WaitingBytesMax, true)]
    public void Write_WaitsOnlyIfSmallAndBehindMany_AndNotForLong(int writes, int bytes, bool goesAtOnce)
    {
        PutBehind(writes, bytes);
        Assert.Equal(goesAtOnce, IsProposed);

        _group.Pass(WriteRound.WaitMsMax);

        Assert.True(IsProposed);
    }

    [Fact]
    public void RoundIsCommitted_TheNextBeginsAtOnce()
    {
        StoreGroup.Answer write = PutBehind(WriteRound.WritesMin, 1);

        _group[1].Held.Clear();
        _group.Settle();

        Assert.NotEqual(0UL, write.Revision);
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
