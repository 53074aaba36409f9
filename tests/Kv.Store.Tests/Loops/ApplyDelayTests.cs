using Kv.Protocol.V1;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Loops;

/// <summary>Followers apply writes together, and at once where somebody waits.</summary>
public sealed class ApplyDelayTests : IDisposable
{
    private readonly StoreGroup _group = new(3) { RoutesAsFounded = false };
    private readonly ulong _leader;
    private readonly ulong _follower;

    public ApplyDelayTests()
    {
        _leader = _group.AwaitLeader();
        _follower = (_leader % 3) + 1;
        _group.Pass(1_000);
        for (int i = 1; i <= 5; i++)
        {
            _group.Put(_leader, "key", $"{i}");
            _group.Settle();
        }
    }

    private ulong Lag => _group[_leader].Show().Status.Applied - _group[_follower].Show().Status.Applied;

    public void Dispose() => _group.Dispose();

    [Fact]
    public void SmallWrites_AreAppliedWithinATickAfterTheDelay()
    {
        Assert.Equal(5UL, Lag);

        _group.Pass(_group.Options.ApplyDelayMs + _group.Options.TickMs);

        Assert.Equal(0UL, Lag);
    }

    [Fact]
    public void LargeWrite_EndsTheDelay()
    {
        _group.Put(_leader, "key", new string('x', 140_000));
        _group.Settle();

        // Its own commit comes with the next message.
        Assert.Equal(1UL, Lag);
    }

    [Fact]
    public void ReadOnTheFollower_DoesNotWait()
    {
        StoreGroup.Answer read = _group.Get(_follower, "key", ReadMode.ReadIndex);
        _group.Settle();

        Assert.Equal("5", read.Value);
    }

    [Fact]
    public void SplitWithAWriteBehindIt_DoesNotWait()
    {
        _group.Split(2, "m"u8.ToArray(), child: 100);
        _group.Put(_leader, "key", "6");
        _group.Settle();

        Assert.NotNull(_group[_follower].Show(100)?.Status);
    }
}
