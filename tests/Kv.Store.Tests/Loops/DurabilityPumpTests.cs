using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Lives;
using Kv.Store.Loop;
using Kv.Store.Regions;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Loops;

public sealed class DurabilityPumpTests : IDisposable
{
    private readonly ManualClock _clock = new();
    private readonly MemoryFileSystem _files = new();
    private readonly MemoryEngine _engine;
    private readonly SharedLog _log;
    private readonly RegionHandle _region = new(
        new RegionDescriptor(
            new RegionId(2), "b"u8.ToArray(), "n"u8.ToArray(), new Epoch(1, 5),
            [new PeerDescriptor(new PeerId(20), new StoreId(1), PeerRole.Voter)]),
        new PeerDescriptor(new PeerId(20), new StoreId(1), PeerRole.Voter));

    private readonly RegionTable _regions = new();
    private readonly List<DurableApplied> _durable = [];
    private readonly List<RegionHandle> _sized = [];
    private readonly List<ulong> _ticks = [];
    private readonly ProtocolInForce _protocol = new(ProtocolVersion.Oldest);
    private readonly DurabilityPump _pump;
    private ulong _applied;
    private int _told;

    public DurabilityPumpTests()
    {
        _engine = MemoryEngine.Open(new SimEngineDisk(_files));
        _log = SharedLog.Open(_files, "/log", new SharedLogOptions { LogId = 1 });
        _regions.Add([_region]);
        var sizes = new Kv.Store.Regions.SizeEstimates(_engine, _regions, _clock);
        _pump = new DurabilityPump(
            _engine,
            _log,
            _clock,
            StoreOptions.Default,
            static () => 0,
            static () => { },
            _regions,
            new KnownStores(new StoreInfo { Id = 1 }, static _ => { }),
            new StoreMarks(),
            _protocol,
            () => sizes.Step(OnSized),
            _durable.AddRange,
            _ticks.Add);
    }

    public void Dispose()
    {
        _engine.Dispose();
        _log.Dispose();
    }

    private void OnSized(RegionHandle region, bool countsKeys)
    {
        _told++;
        if (countsKeys)
        {
            _sized.Add(region);
        }
    }

    [Fact]
    public void NewProtocolVersion_CountsWhenItIsSynced()
    {
        _protocol.Hear(ProtocolVersion.Newest);
        Assert.True(_pump.RunOnce());
        Assert.Equal(ProtocolVersion.Newest, _protocol.Current);
        Assert.Equal(ProtocolVersion.Newest, ProtocolInForce.Load(_engine).Current);
    }

    [Fact]
    public void RunOnce_RegionMoved_SaysItDurableOnce()
    {
        Apply();
        Turn();
        Assert.Equal([new DurableApplied(_region, new LogIndex(1))], _durable);
        Turn();
        Assert.Single(_durable);
    }

    [Fact]
    public void TakeApplied_NamesWhatMovedOnceAndWhatIsGoneNever()
    {
        Assert.Equal([_region], _regions.TakeApplied());
        Assert.Empty(_regions.TakeApplied());
        Apply();
        Apply();
        Assert.Equal([_region], _regions.TakeApplied());
        Apply();
        _regions.Remove(_region.Id);
        Assert.Empty(_regions.TakeApplied());
    }

    /// <summary>An estimate walks memory tables: a region under writes is estimated now and then only.</summary>
    [Fact]
    public void RunOnce_RegionUnderWrites_IsEstimatedEveryTenSecondsAndWhenAtRest()
    {
        Apply();
        Turn();
        ulong first = _region.EstimatedBytes;
        Assert.True(first > 0);

        int changes = 0;
        for (int second = 0; second < 20; second++)
        {
            ulong before = _region.EstimatedBytes;
            Apply();
            Turn();
            changes += _region.EstimatedBytes != before ? 1 : 0;
        }

        Assert.Equal(2, changes);
        ulong busy = _region.EstimatedBytes;
        Apply();
        Turn();
        Assert.Equal(busy, _region.EstimatedBytes);
        Turn();
        Assert.Equal(_engine.EstimateBytes(ColumnFamily.Data, "b"u8, "n"u8), _region.EstimatedBytes);
        Assert.NotEqual(busy, _region.EstimatedBytes);
        Assert.Equal(4, _sized.Count(region => region == _region));
    }

    /// <summary>Keys of a large region are dear to estimate; those of a replaced peer are not known.</summary>
    [Fact]
    public void RunOnce_LargeRegion_KeysAreEstimatedWhenItsSizeHasChangedOrNothingIsKnown()
    {
        using (IEngineBatch batch = _engine.NewBatch())
        {
            batch.Put(ColumnFamily.Data, "d"u8, new byte[2 << 20]);
            _engine.Write(batch, sync: false);
        }

        Rest();
        Assert.Single(_sized);
        _region.EstimatedKeys = 1;
        Rest();
        Assert.Single(_sized);
        _region.EstimatedKeys = 0;
        Rest();
        Assert.Equal(2, _sized.Count);

        // Its size is told each time all the same.
        Assert.Equal(3, _told);

        void Rest()
        {
            Apply();
            Turn();
            Turn();
        }
    }

    private void Apply()
    {
        _applied++;
        using IEngineBatch batch = _engine.NewBatch();
        batch.Put(ColumnFamily.Data, [(byte)'c', (byte)_applied], new byte[1_000]);
        _engine.Write(batch, sync: false);
        _region.SetApplied(new LogIndex(_applied), new Term(1));
    }

    private void Turn()
    {
        _clock.AdvanceMs(StoreOptions.Default.DurableIntervalMs);
        _pump.RunOnce();
    }

    private sealed class ManualClock : TimeProvider
    {
        private long _nanoseconds = 1_000_000_000;

        public override long TimestampFrequency => 1_000_000_000;

        public override long GetTimestamp() => _nanoseconds;

        public void AdvanceMs(long ms) => _nanoseconds += ms * 1_000_000;
    }
}
