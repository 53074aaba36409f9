// Owns the rhythm of the Cut law: note what each region has applied, sync the engine's write-ahead log or wait for its
// next flush, and only then call what was noted durable. The raft log is cut by that word alone.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Protocol.V1;
using Kv.Store.Meta;

namespace Kv.Store.Loop;

/// <summary>A region's applied position that is durable in the engine.</summary>
internal readonly record struct DurableApplied(RegionHandle Region, LogIndex Index);

internal sealed class DurabilityPump(
    IEngine engine,
    ISharedLog log,
    TimeProvider clock,
    StoreOptions options,
    Func<long> unsyncedBytes,
    Action takeUnsyncedBytes,
    RegionTable regions,
    KnownStores stores,
    StoreMarks marks,
    ProtocolInForce protocol,
    Action estimateSizes,
    Action<List<DurableApplied>> done,
    Action<ulong> ticked)
    : Pump
{
    /// <summary>
    /// How far other stores have come is written this often at least, with a sync that is made anyway.
    /// </summary>
    private const int MarksMs = 60_000;

    private const int FlushWaitMsMax = 15_000;

    // Oldest first; bounded by that time.
    private readonly Queue<Round> _unflushed = new();
    private ulong _tick = EngineTick.Read(engine).Number;
    private ulong _tickedWork = log.LastWorkFrame;
    private Instant _marksAt = Instant.Now(clock);
    private Instant _lastRound = Instant.Now(clock);
    private Instant _next = Instant.Zero;

    public override string Name => "durable";

    public override Instant NextDue => _next;

    public override bool RunOnce()
    {
        Instant now = Instant.Now(clock);
        if (now < _next && unsyncedBytes() < options.DurableBytes && !Buggify.At("store.durable.early"))
        {
            return false;
        }

        _next = now.PlusMs(options.DurableIntervalMs);
        long bytesPerSecond = unsyncedBytes() * 1_000 / Math.Max(1, now.MsSince(_lastRound));
        _lastRound = now;
        takeUnsyncedBytes();
        List<DurableApplied> moved = Note();
        List<StoreInfo> learnt = stores.TakeChanged();
        estimateSizes();
        bool hasNews = learnt.Count > 0 || protocol.HasNews;
        if (moved.Count == 0 && !hasNews && log.LastWorkFrame == _tickedWork && _unflushed.Count == 0)
        {
            return false;
        }

        ulong? position = MayWaitForFlush(bytesPerSecond, now) ? engine.TrySkipWal(bytesPerSecond) : null;
        _unflushed.Enqueue(new Round(position ?? 0, now, moved));

        // Read before the tick, so that an engine with this tick holds all that is reported with it (Tick law).
        ulong durable = position is null ? ulong.MaxValue : engine.FlushedPosition;
        using IEngineBatch tick = engine.NewBatch();
        uint version = AddTick(tick, learnt, now);
        if (position is null)
        {
            engine.Write(tick, sync: false);
            engine.SyncWal();
        }
        else
        {
            engine.WriteAhead(tick);
        }

        protocol.OnDurable(version);
        ticked(_tick);
        ReportUpTo(durable);
        return true;
    }

    /// <summary>Meanwhile the raft log is the only log of what is applied, and cannot be truncated.</summary>
    private bool MayWaitForFlush(long bytesPerSecond, Instant now) =>
        bytesPerSecond > 0 && log.SizeBytes < options.LogBytesMax / 2
        && !(_unflushed.TryPeek(out Round? oldest) && now.MsSince(oldest.At) >= FlushWaitMsMax);

    private void ReportUpTo(ulong position)
    {
        while (_unflushed.TryPeek(out Round? round) && round.Position <= position)
        {
            _unflushed.Dequeue();
            foreach (DurableApplied mark in round.Moved)
            {
                mark.Region.Durable = mark.Index;
            }

            done(round.Moved);
        }
    }

    /// <summary>
    /// Names the log as it is now (Tick law), beside what was heard of other stores, which outlives a restart (Finding
    /// and Life laws). Returns the protocol version that is in force once this is synced.
    /// </summary>
    private uint AddTick(IEngineBatch batch, List<StoreInfo> learnt, Instant now)
    {
        foreach (StoreInfo store in learnt)
        {
            batch.Put(ColumnFamily.Meta, MetaKeys.KnownStore(new StoreId(store.Id)), store.ToByteArray());
        }

        bool all = now.MsSince(_marksAt) >= MarksMs;
        _marksAt = all ? now : _marksAt;
        marks.AddChanged(batch, all);
        _tickedWork = log.LastWorkFrame;
        new EngineTick(++_tick, log.LogId, log.LastFrame, engine.SyncManifest()).AddTo(batch);
        return protocol.AddNews(batch);
    }

    private List<DurableApplied> Note()
    {
        var moved = new List<DurableApplied>();
        foreach (RegionHandle region in regions.TakeApplied())
        {
            LogIndex applied = region.Applied;
            if (applied > region.Durable)
            {
                moved.Add(new DurableApplied(region, applied));
            }
        }

        return moved;
    }

    /// <summary>What was noted at one time, and the position from which the engine holds it durably.</summary>
    private sealed record Round(ulong Position, Instant At, List<DurableApplied> Moved);
}
