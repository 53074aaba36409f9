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
}
