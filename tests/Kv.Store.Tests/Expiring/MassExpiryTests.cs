using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Expiring;

public sealed class MassExpiryTests
{
    [Theory]
    [InlineData(3_000, 0)]
    [InlineData(10, 10)]
    public void KeysExpireWhileTheirRegionSleeps_ManyAreRemoved_AndAFewDoNotWakeIt(int count, int left)
    {
        using var group = new StoreGroup(3);
        for (ulong store = 1; store <= 3; store++)
        {
            // The group's clock begins in the first hour of 1970, and a sleeping region looks an hour back.
            group[store].Kill();
            group[store].WallClockOffset = TimeSpan.FromDays(20_000);
            group[store].Start();
        }

        var write = new WriteCommand();
        write.Mutations.AddRange(Enumerable.Range(0, count).Select(static i => new Mutation
        {
            Kind = MutationKind.PutExpiring,
            Key = StoreGroup.KeyOf($"k{i}"),
            TtlMs = 10_000,
        }));
        ulong leader = group.AwaitLeader();
        group.Ask(leader, new Request { Write = write });
        group.Pass(9_000);
        Assert.True(group[leader].Show().Status.Asleep);

        group.Pass(15_000);

        using IEngineIterator rows = group[1].Engine.Iterate(ColumnFamily.Data, KeySpace.UserStart, KeySpace.UserEnd);
        int found = 0;
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            found++;
        }

        Assert.Equal(left, found);
        Assert.True(group[leader].Show().Status.Asleep);
    }
}
