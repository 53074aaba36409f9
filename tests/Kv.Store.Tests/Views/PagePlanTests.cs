using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Reads;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Views;

/// <summary>Three rows fill a page.</summary>
public sealed class PagePlanTests
{
    [Theory]
    [InlineData(3, 2, 0, false)]
    [InlineData(10, 2, 3, false)]
    [InlineData(500, 2, 128, true)]
    [InlineData(250, 2_048, 4, true)]
    public void Bounds_FollowEachFullPage_UpToTheirCountAndSize(int rowCount, int keyBytes, int boundCount, bool isCut)
    {
        PagePlan plan = Plan(rowCount, keyBytes, new ScanRequest());

        Assert.Equal(Enumerable.Range(1, boundCount).Select(static page => (3 * page) - 1), LastRowsOf(plan));
        Assert.Equal(isCut ? (3 * boundCount, plan.Bounds[^1].EndKey) : (rowCount, null), (plan.RowCount, plan.Next));
    }

    [Fact]
    public void Bounds_InReverse_AreTheLowestKeysOfTheirPages() =>
        Assert.Equal([7, 4, 1], LastRowsOf(Plan(rowCount: 10, keyBytes: 2, new ScanRequest { Reverse = true })));

    [Fact]
    public void Plan_WithALimit_EndsAfterThoseRows() =>
        Assert.Equal([2, 3], LastRowsOf(Plan(rowCount: 10, keyBytes: 2, new ScanRequest { PlanLimit = 4 })));

    [Fact]
    public void Plan_AsClientsOf070AskForIt_HasWholePages() =>
        Assert.Equal([2, 5, 8], LastRowsOf(Plan(rowCount: 10, keyBytes: 2, new() { Limit = 1, KeysOnly = true })));

    private static IEnumerable<int> LastRowsOf(PagePlan plan) =>
        plan.Bounds.Select(static bound => (bound.EndKey[0] << 8) + bound.EndKey[1]);

    private static PagePlan Plan(int rowCount, int keyBytes, ScanRequest scan)
    {
        using var engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        using IEngineBatch batch = engine.NewBatch();
        for (int row = 0; row < rowCount; row++)
        {
            byte[] key = [(byte)(row >> 8), (byte)row, .. new byte[keyBytes - 2]];
            batch.Put(ColumnFamily.Data, KeySpace.ToInternal(key), new byte[3_000 - keyBytes]);
        }

        engine.Write(batch, sync: false);
        using IEngineIterator rows =
            engine.Iterate(ColumnFamily.Data, KeySpace.ToInternal([]), KeySpace.EndToInternal([]));
        scan.BytesMax = 9_000;
        return PagePlan.Make(rows, scan, Limits.Default);
    }
}
