using Kv.Server.Hosting;

namespace Kv.Server.Tests;

public sealed class HeapCompactorTests
{
    [Theory]
    [InlineData(0.7, 0.2, 0)]
    [InlineData(0.8, 0.2, 5)]
    [InlineData(0.8, 0.79, 1)]
    public void Heap_IsCompactedNearItsLimit_UnlessThatFreesNothing(double grown, double live, int expected)
    {
        var clock = new StepClock();
        double part = 0;
        int count = 0;
        var compactor = new HeapCompactor(clock, () => part, () =>
        {
            part = live;
            count++;
        });

        for (int i = 0; i < 5; i++)
        {
            part = grown;
            clock.Seconds++;
            compactor.RunOnce();
        }

        Assert.Equal(expected, count);
    }
}
