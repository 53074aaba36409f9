namespace Kv.Store.Tests.Loops;

/// <summary>Entries for a slow store stay in the log, whatever the number of regions (Memory law).</summary>
public sealed class SendWindowTests
{
    private const int Regions = 12;
    private const int ValueBytes = 50_000;

    [Fact]
    public void SlowStore_IsSentNoEntries_AndThenCatchesUpInSmallSteps()
    {
        using var group = new StoreGroup(3, Regions, options => options with { SendBytesMax = ValueBytes });
        group.Pass(2_000);
        ulong[] led = [.. group.Regions.Select(one => one.Id.Value).Where(id => id % 3 == 0)];
        int largest = 0;
        group.Isolated = (_, to, envelope) =>
        {
            largest = Math.Max(largest, to == 3 ? envelope.CalculateSize() : 0);
            return null;
        };
        group.Clogged.Add(3);

        foreach (ulong region in led)
        {
            string key = $"{(char)group.Regions[(int)region - 2].Start[1]}key";
            StoreGroup.Answer put = group.Put(1, key, new string('v', ValueBytes));
            group.Settle();
            Assert.True(put.Revision > 0, $"{put.Response}");
        }

        group.Pass(1_000);
        Assert.InRange(largest, 1, ValueBytes / 2);

        group.Clogged.Clear();
        group.Pass(1_000);
        Assert.InRange(largest, ValueBytes, ValueBytes * 3 / 2);
        Assert.All(led, id => Assert.Equal(group[1].Show(id).Status.Applied, group[3].Show(id).Status.Applied));
    }

    [Theory]
    [InlineData(0, 500_000, 800_000)]
    [InlineData(8, 1_400_000, 2_300_000)]
    [Sweep(QuickRows = 1)]
    public void LaggingStore_IsSentAtOnce_WhatItsLinkCarriesInASecond(int busySeconds, int bytesMin, int bytesMax)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ulong lagging = (leader % 3) + 1;
        group.Pass(1_000);
        for (int second = 0; second < busySeconds; second++)
        {
            Write(group, leader, bytes: 2_000_000);
            group.Pass(1_000);
        }

        group.Clogged.Add(lagging);
        Write(group, leader, bytes: 5_000_000);

        // The line takes the appends of one turn.
        int sent = 0;
        group.Isolated = (_, to, envelope) =>
        {
            if (to == lagging && envelope.CalculateSize() >= ValueBytes)
            {
                sent += envelope.CalculateSize();
                group.Clogged.Add(lagging);
            }

            return null;
        };
        group.Clogged.Clear();
        group.Pass(500);

        Assert.InRange(sent, bytesMin, bytesMax);
    }

    private static void Write(StoreGroup group, ulong leader, int bytes)
    {
        for (int written = 0; written < bytes; written += ValueBytes)
        {
            group.Put(leader, "key", new string('v', ValueBytes));
            group.Settle();
        }
    }
}
