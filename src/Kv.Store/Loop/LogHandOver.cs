using Kv.Base;
using Kv.Engine.Log;
using Kv.Raft;

namespace Kv.Store.Loop;

/// <summary>
/// The next write of the shared log. One write is under way at a time; what gathers meanwhile becomes the next one,
/// so that it grows with the load.
/// </summary>
internal sealed class LogHandOver(LoopParts loop)
{
    private const int KeepAliveMs = 1_000;

    private const int SmallWriteBytesMax = 8 * 1024;
    private const int SmallWritesMin = 32;

    private readonly ListPool<LogEntry> _entryLists = new();
    private long _smallWritesInARow;
    private Instant _logHandedAt;
    private LogWork _building = new();
    private LogWork? _spare = new();
    private bool _logBusy;
    private Instant _lastSync;
    private Instant _purgeAt;
    private long _purgeTarget;

    /// <summary>Bytes of entries that the cores took in this turn: they join the batch when it ends.</summary>
    private long _takenBytes;

    /// <summary>What joins the next write.</summary>
    public LogBatch Batch => _building.Batch;

    /// <summary>Whether the last writes had little to batch. Any thread may read it.</summary>
    public bool AreWritesSmall => Volatile.Read(ref _smallWritesInARow) >= SmallWritesMin;

    public bool IsBusy => _logBusy;

    public Instant LastSync => _lastSync;

    /// <summary>When the write under way was handed over.</summary>
    public Instant HandedAt => _logHandedAt;

    /// <summary>Bytes of all entries that the cores took since the start.</summary>
    public long TotalBytes { get; private set; }

    public void NoteTaken(long bytes)
    {
        _takenBytes += bytes;
        TotalBytes += bytes;
    }

    public void ForgetTaken() => _takenBytes = 0;

    /// <summary>Old segments are freed towards this size with one of the next writes.</summary>
    public void Purge(long target) => _purgeTarget = target;

    /// <summary>This process did not run for a while: the time counts as none.</summary>
    public void ForgivePause() => _logHandedAt = loop.Now;

    /// <summary>Adds the entries to the next write.</summary>
    public void Append(RegionId region, IReadOnlyList<Entry> entries)
    {
        List<LogEntry> logged = _entryLists.Rent();
        for (int i = 0; i < entries.Count; i++)
        {
            Entry entry = entries[i];
            logged.Add(new LogEntry(entry.Index.Value, entry.Term.Value, (byte)entry.Kind, entry.Data, entry.DataCrc));
        }

        _building.EntryLists.Add(logged);
        Batch.Append(region.Value, logged);
    }

    /// <summary>A core hears of it when the write is durable; <paramref name="isUrgent"/>: it waits for that.</summary>
    public void Add(PersistedReady ready, bool isUrgent)
    {
        _building.Readies.Add(ready);
        _building.Urgent |= isUrgent;
    }

    public bool TakeWritten(List<LogWork> works)
    {
        foreach (LogWork work in works)
        {
            _logBusy = false;
            loop.Slowness.OnSync(_logHandedAt, loop.Now);
            _lastSync = loop.Now;
            for (int place = 0; place < work.Readies.Count; place++)
            {
                if (place + 1 < work.Readies.Count)
                {
                    work.Readies[place + 1].Peer.Prefetch();
                }

                PersistedReady ready = work.Readies[place];
                if (ready.Peer.IsBuried)
                {
                    continue;
                }

                ready.Peer.Core.OnPersisted(ready.PersistNumber, loop.Now);
                for (int i = 0; i < ready.Messages.Count; i++)
                {
                    loop.Outbox.Send(ready.Peer, ready.Messages[i]);
                }

                loop.Lists.Messages.Return(ready.Messages);
                if (ready.Peer.Core.IsLeader)
                {
                    ready.Peer.Writes.NoteSynced(ready.Peer.Core.Persisted, loop.Now);
                }

                loop.Readies.TouchIfDue(ready.Peer);
            }

            foreach (Action then in work.Then)
            {
                then();
            }

            foreach (List<LogEntry> entries in work.EntryLists)
            {
                _entryLists.Return(entries);
            }

            work.Clear();
            _spare = work;
        }

        return works.Count > 0;
    }

    /// <summary>
    /// One write at a time; whatever gathers meanwhile becomes the next one: the batch grows with the load by itself.
    /// </summary>
    public void HandOver()
    {
        if (_logBusy)
        {
            return;
        }

        bool idleLong = loop.Now.MsSince(_lastSync) >= KeepAliveMs;
        if (idleLong)
        {
            _building.KeepAlive = true;
        }

        if (_purgeTarget > 0 && loop.Now >= _purgeAt)
        {
            _building.PurgeTarget = _purgeTarget;
            _purgeTarget = 0;
            _purgeAt = loop.Now.PlusMs(KeepAliveMs);
        }

        if (!_building.Urgent && !idleLong && _building.PurgeTarget == 0)
        {
            return;
        }

        LogWork work = _building;
        bool isSmall = work.Batch.PayloadBytes is > 0 and <= SmallWriteBytesMax;
        _smallWritesInARow = isSmall ? _smallWritesInARow + 1 : 0;
        Invariant.Require(_spare is not null);
        _building = _spare;
        _spare = null;
        _logBusy = true;
        _logHandedAt = loop.Now;
        loop.Inputs.Writer.Post(work);
    }

    /// <summary>
    /// Whether the log's next write takes more entries. While the disk stands still it only grows, and one that is
    /// larger than a frame of the log would end the store. The system region has a share of its own (System region
    /// law).
    /// </summary>
    public bool HasRoom(StorePeer peer)
    {
        long bytes = _building.Batch.PayloadBytes + _takenBytes;
        return peer.Handle.Id == RegionId.System
            ? bytes < 2 * loop.Options.LogWriteBytesMax
            : bytes < loop.Options.LogWriteBytesMax && !Buggify.At("store.log.full");
    }

    /// <summary>Runs it in a later turn, when all that was given to the log so far is durable.</summary>
    public void AfterWrite(Action then)
    {
        _building.Then.Add(then);
        _building.Urgent = true;
    }

    public bool IsDamaged(RegionId region)
    {
        foreach (LogDamage damage in loop.Context.Log.DamagedGroups)
        {
            if (damage.Group == region.Value)
            {
                return true;
            }
        }

        return false;
    }
}
