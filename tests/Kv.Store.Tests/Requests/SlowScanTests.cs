using Kv.Base;
using Kv.Protocol.V1;
using Kv.Store.Requests;

namespace Kv.Store.Tests.Requests;

public sealed class SlowScanTests
{
    [Theory]
    [InlineData(5, StoreRig.Right, true)]
    [InlineData(5, StoreRig.Left, false)]
    [InlineData(0, StoreRig.Right, false)]
    public void Scan_TakesAnotherLoop_OnlyBesideASlowScanOfAnotherRegion(int firstMs, ulong region, bool overtakes)
    {
        using var rig = new StoreRig();
        rig.Ask(ScanOf(StoreRig.Left));
        rig.Ask(ScanOf(StoreRig.Right));
        Pump Loop(string name) => rig.Store.Pumps.Single(pump => pump.Name == name);
        int servedCount = 0;
        void ScanOnTheSecondLoop()
        {
            rig.Store.Door.Submit(ScanOf(region), new Sink(() => servedCount++));
            Loop("read2").RunOnce();
        }

        // Once while the first scan runs, and once right after it.
        rig.Store.Door.Submit(ScanOf(StoreRig.Left), new Sink(() =>
        {
            rig.Stand(firstMs);
            ScanOnTheSecondLoop();
        }));
        Assert.True(Loop("read1").RunOnce());
        ScanOnTheSecondLoop();

        Assert.Equal(overtakes ? 2 : 0, servedCount);
    }

    private static Request ScanOf(ulong region) =>
        new() { RegionId = region, Version = StoreRig.Version, Scan = new ScanRequest() };

    private sealed class Sink(Action served) : IResponseSink
    {
        public void OnResponse(Response response)
        {
            Assert.NotNull(response.Scan);
            served();
        }
    }
}
