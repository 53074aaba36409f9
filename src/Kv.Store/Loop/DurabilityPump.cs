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
    Action<RegionHandle, bool> sized,
    Action<List<DurableApplied>> done,
    Action<ulong> ticked)
    : Pump
{
    private const int EstimatesPerRound = 16;

    /// <summary>
    /// A region under writes is estimated again after this; one that has come to rest, at once. An estimate walks the
    /// memory tables: done every second for every busy region it costs as much as a tenth of applying the writes.
    /// </summary>
    private const long EstimateAgainMs = 10_000;

    /// <summary>Compactions go on shrinking a region after its last write, so it is estimated for so long.</summary>
    private const long SettleMs = 300_000;

    /// <summary>Above this the keys of a region are estimated anew only when its bytes have changed much.</summary>
    private const ulong CountedBytesMin = 1 << 20;

    /// <summary>An estimate of a large region's keys reads megabytes, so it is rare while the region is busy.</summary>
    private const int RecountMs = 30_000;

    /// <summary>
    /// In a busy region above this size, an estimate seeks in every file of level 0. So its keys follow its bytes, and
    /// are estimated again only after the longer time.
    /// </summary>
    private const ulong ScaledBytesMin = 32 << 20;

    private const int ScaledRecountMs = 600_000;

    /// <summary>
    /// How far other stores have come is written this often at least, with a sync that is made anyway.
    /// </summary>
    private const int MarksMs = 60_000;

    private const int FlushWaitMsMax = 15_000;

    // Oldest first; bounded by that time.
    private readonly Queue<Round> _unflushed = new();
    private readonly Dictionary<RegionId, SizeNote> _sizes = [];
    private ulong _tick = EngineTick.Read(engine).Number;
    private ulong _tickedWork = log.LastWorkFrame;
    private Instant _marksAt = Instant.Now(clock);
    private Instant _lastRound = Instant.Now(clock);
    private int _estimateAt;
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
        Estimate(now);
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

    /// <summary>
    /// Sizes for status and placement: some regions per round, so that many regions cost no more than few.
    /// </summary>
    private void Estimate(Instant now)
    {
        IReadOnlyList<RegionHandle> all = regions.All;
        for (int i = 0; i < Math.Min(EstimatesPerRound, all.Count); i++)
        {
            _estimateAt = (_estimateAt + 1) % all.Count;
            RegionHandle region = all[_estimateAt];
            LogIndex applied = region.Applied;
            SizeNote note = _sizes.GetValueOrDefault(region.Id);
            bool isSettling = now >= note.Due && now < note.SettledAt && region.EstimatedBytes > CountedBytesMin;
            if (applied == note.Estimated && !isSettling)
            {
                continue;
            }

            if (applied == note.Seen || now >= note.Due)
            {
                ulong before = region.EstimatedBytes;
                region.EstimatedBytes = (ulong)DataSize.Estimate(
                    engine, region.Descriptor.Start, region.Descriptor.End, (long)before);
                ulong bytes = region.EstimatedBytes;
                note = note with
                {
                    Estimated = applied,
                    Due = now.PlusMs(EstimateAgainMs),
                    SettledAt = applied == note.Estimated ? note.SettledAt : now.PlusMs(SettleMs),
                };

                bool isPostponed = applied != note.Seen && now < note.RecountAt;
                bool isLarge = Math.Min(before, bytes) > ScaledBytesMin;
                if (isPostponed && isLarge)
                {
                    region.EstimatedKeys = (ulong)((double)region.EstimatedKeys * bytes / before);
                }

                // A snapshot replaces the peer, and nothing is known of the new one.
                bool countsKeys = bytes <= CountedBytesMin || region.EstimatedKeys == 0
                    || (!isPostponed && Math.Abs((double)bytes - note.Counted) >= note.Counted / 16.0);
                if (countsKeys)
                {
                    int recountMs = bytes > ScaledBytesMin ? ScaledRecountMs : RecountMs;
                    note = note with { Counted = bytes, RecountAt = now.PlusMs(recountMs) };
                }

                sized(region, countsKeys);
            }

            _sizes[region.Id] = note with { Seen = applied };
        }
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

    /// <summary>What a region had applied when its size was estimated and when it was last looked at.</summary>
    /// <param name="Estimated">Applied when its bytes were estimated.</param>
    /// <param name="Seen">Applied when it was looked at last.</param>
    /// <param name="Due">When its bytes are estimated again though it is still written to.</param>
    /// <param name="Counted">Its bytes when its keys were estimated.</param>
    /// <param name="SettledAt">Until then it is estimated again although nothing is written.</param>
    /// <param name="RecountAt">Until then its keys are not estimated again while it is large and written to.</param>
    private readonly record struct SizeNote(
        LogIndex Estimated, LogIndex Seen, Instant Due, ulong Counted, Instant SettledAt, Instant RecountAt);
}
