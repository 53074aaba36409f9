// Owns the engine batch that apply is building, and what reads through it (Apply law). Only writes with conditions
// read; so that all others stay free of cost, a batch begins blind and is made readable, while it is empty, for the
// first entry that reads. From then on its data and aux go into the overlay, which keeps one row per key, and spills
// into the engine when it exceeds its bound (Memory law).
//
// Invariant: of a readable batch, the engine's batch holds only rows of meta until it is written.
using System.Buffers;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Store.Expiring;

namespace Kv.Store.Apply;

/// <param name="engine">The store's.</param>
/// <param name="bytesMax">The most bytes of rows that stay in memory.</param>
/// <param name="pace">Hears of spills.</param>
/// <param name="loop">The index of its apply loop.</param>
/// <param name="sweeper">Gets the hints of a batch once it is written.</param>
internal sealed class ApplyBatch(
    IEngine engine, long bytesMax, SpillPace? pace = null, int loop = 0, ExpiryHints? sweeper = null) : IDisposable
{
    private readonly IEngineBatch _batch = engine.NewBatch();
    private readonly Overlay _overlay = new();
    private readonly Spill _spill = new(engine, bytesMax / 4, pace, loop);
    private readonly List<RegionHandle> _regions = [];
    private readonly List<ExpiryHint> _hints = [];
    private SharedView? _view;

    // What the engine had, which only this loop changes: forgotten when the batch is written.
    private (ColumnFamily Family, byte[] Key, byte[]? Value)? _lastRead;
    private byte[]? _readValue;

    /// <summary>All that went into the overlay, including rows that were replaced since.</summary>
    private long _overlaidBytes;

    // While a removal of expired keys is evaluated.
    private NearbyReads? _nearbyData;
    private NearbyReads? _nearbyAux;

    // One stored value at a time: the one that is being put, or the one that was peeked at.
    private byte[] _scratch = new byte[512];
    private int _peekedBytes;

    public IEngine Engine => engine;

    /// <summary>For rows of meta, which nothing reads through the batch.</summary>
    public IEngineBatch Inner => _batch;

    public long BytesMax => bytesMax;

    public int Count => _batch.Count + _overlay.Count + (_spill.IsOpen ? 1 : 0);

    public long ByteCount => _batch.ByteCount + _overlaidBytes;

    public bool IsReadable { get; private set; }

    /// <summary>The region whose commands are being applied. All its effects on keys pass through here.</summary>
    public RegionApplier? Writer { get; private set; }

    /// <summary>For tests: revision, key, the end of a deleted range, and the row that was put.</summary>
    public Action<ulong, byte[], byte[]?, byte[]?>? Observer { get; set; }

    /// <summary>From now on it can be read through. It must be empty: write it first.</summary>
    public void MakeReadable()
    {
        Invariant.Require(Count == 0);
        IsReadable = true;
    }

    /// <summary>The effects that follow are those of this region.</summary>
    public void SetWriter(RegionApplier writer)
    {
        Writer = writer;
        if (IsReadable && (_regions.Count == 0 || _regions[^1] != writer.Handle))
        {
            _regions.Add(writer.Handle);
        }
    }

    /// <summary>Puts a value without a TTL.</summary>
    public void PutPlain(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong revision)
    {
        if (IsReadable)
        {
            Put(ColumnFamily.Data, key.ToArray(), StoredValue.Of(revision, value, expiry: 0));
            return;
        }

        Span<byte> stored = Scratch(StoredValue.HeaderBytes + value.Length);
        StoredValue.Write(stored, revision, value);
        OnPut(key, stored);
        _batch.Put(ColumnFamily.Data, key, stored);
    }

    /// <summary>The arrays are kept: they must not change afterwards.</summary>
    public void Put(ColumnFamily family, byte[] key, byte[] value)
    {
        if (family == ColumnFamily.Data)
        {
            OnPut(key, value);
        }

        if (IsReadable)
        {
            SetInOverlay(family, key, value);
        }
        else
        {
            _batch.Put(family, key, value);
        }
    }

    public void Delete(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        if (family == ColumnFamily.Data && Writer is not null)
        {
            Writer.Changes?.OnDelete(key, this);
            Writer.Handle.Quotas?.OnDelete(key);
            HintDelete(Writer.Handle, key, end: default);
            Observer?.Invoke(Writer.State.Revision, key.ToArray(), null, null);
        }

        if (IsReadable)
        {
            SetInOverlay(family, key.ToArray(), value: null);
        }
        else
        {
            _batch.Delete(family, key);
        }
    }

    public void DeleteRange(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (family == ColumnFamily.Data && Writer is not null)
        {
            Writer.Changes?.OnDeleteRange(start, end);
            Writer.Handle.Quotas?.OnDeleteRange(start, end);
            HintDelete(Writer.Handle, start, end);
            Observer?.Invoke(Writer.State.Revision, start.ToArray(), end.ToArray(), null);
        }

        if (IsReadable)
        {
            _overlay.DeleteRange(family, start.ToArray(), end.ToArray());
            _overlaidBytes += start.Length + end.Length;
        }
        else
        {
            _batch.DeleteRange(family, start, end);
        }
    }

    /// <summary>The writer's key may have to be removed at this region time. The array is kept.</summary>
    public void HintExpiry(byte[] key, ulong due, bool isLease) =>
        _hints.Add(new ExpiryHint(Writer!.Handle, key, due, isLease));

    /// <summary>What the key holds once the batch is written; null = absent.</summary>
    public byte[]? Read(ColumnFamily family, byte[] key) =>
        TryFind(family, key, out byte[]? value) ? value : ReadEngine(family, key);

    /// <summary>
    /// The key's stored value once the batch is written, without allocating it; empty = absent. Valid until the next
    /// peek or plain put.
    /// </summary>
    public ReadOnlySpan<byte> Peek(byte[] key)
    {
        if (TryFind(ColumnFamily.Data, key, out byte[]? value))
        {
            return value;
        }

        _peekedBytes = 0;
        TryReadEngine(ColumnFamily.Data, key, static (stored, batch) =>
        {
            stored.CopyTo(batch.Scratch(stored.Length));
            batch._peekedBytes = stored.Length;
        });
        return _scratch.AsSpan(0, _peekedBytes);
    }

    /// <summary>
    /// Until <see cref="EndNearbyReads"/>, all reads are of keys in this range, mostly by rising keys.
    /// </summary>
    public void BeginNearbyReads(byte[] start, byte[] end)
    {
        _nearbyData = new NearbyReads(engine, ColumnFamily.Data, start, end);
        _nearbyAux = new NearbyReads(engine, ColumnFamily.Aux, start, end);
    }

    public void EndNearbyReads()
    {
        _nearbyData?.Dispose();
        _nearbyAux?.Dispose();
        (_nearbyData, _nearbyAux) = (null, null);
    }

    /// <summary>
    /// A view of all that was applied so far, the same until more is written. It must be empty: write it first. Whoever
    /// takes it releases it.
    /// </summary>
    public SharedView View()
    {
        Invariant.Require(Count == 0);
        _view ??= new SharedView(engine.Snapshot());
        return _view.Share();
    }

    /// <summary>Writes it, unless it is empty, and begins anew, blind.</summary>
    /// <param name="sync">It is durable on return.</param>
    /// <param name="ahead">Earlier batches need not become durable with it.</param>
    public void Write(bool sync = false, bool ahead = false)
    {
        _view?.Release();
        _view = null;
        if (_spill.IsOpen)
        {
            _spill.Take(_overlay);
            _spill.Commit(_batch, [.. _regions.Distinct()], sync);
            _batch.Clear();
        }
        else if (Count > 0)
        {
            AddOverlay();
            if (ahead)
            {
                engine.WriteAhead(_batch);
            }
            else
            {
                engine.Write(_batch, sync);
            }

            _batch.Clear();
        }

        foreach (ExpiryHint hint in _hints)
        {
            sweeper?.Post(hint);
        }

        _hints.Clear();
        _lastRead = null;
        _regions.Clear();
        _overlaidBytes = 0;
        IsReadable = false;
    }

    public void Dispose()
    {
        EndNearbyReads();
        _view?.Release();
        _batch.Dispose();
    }

    /// <summary>A step of a transaction reads the same row twice in a row.</summary>
    private byte[]? ReadEngine(ColumnFamily family, byte[] key)
    {
        if (_lastRead is not { } last || last.Family != family || !key.AsSpan().SequenceEqual(last.Key))
        {
            _readValue = null;
            TryReadEngine(family, key, static (value, batch) => batch._readValue = value.ToArray());
            _lastRead = last = (family, key, _readValue);
        }

        return last.Value;
    }

    private bool TryReadEngine(ColumnFamily family, byte[] key, ReadOnlySpanAction<byte, ApplyBatch> read) =>
        (family == ColumnFamily.Data ? _nearbyData : _nearbyAux) is { } nearby
            ? nearby.TryRead(key, this, read)
            : engine.TryRead(family, key, this, read);

    private void HintDelete(RegionHandle region, ReadOnlySpan<byte> key, ReadOnlySpan<byte> end)
    {
        if (region.Expiries is { HasHadTtls: true })
        {
            ulong due = Writer!.State.RegionTime + ExpirySweeper.AfterDeleteMicroseconds;
            _hints.Add(new ExpiryHint(region, key.ToArray(), due, IsLease: false)
            {
                IsDelete = true,
                End = end.IsEmpty ? null : end.ToArray(),
            });
        }
    }

    private void OnPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored)
    {
        if (Writer is not null)
        {
            Writer.Changes?.OnPut(key, stored, bytesMax);
            Writer.Handle.Quotas?.OnPut(key, stored.Length);
            Observer?.Invoke(Writer.State.Revision, key.ToArray(), null, stored.ToArray());
        }
    }

    private bool TryFind(ColumnFamily family, byte[] key, out byte[]? value)
    {
        Invariant.Require(IsReadable);
        return _overlay.TryFind(family, key, out value) || _spill.TryFind(family, key, out value);
    }

    private void SetInOverlay(ColumnFamily family, byte[] key, byte[]? value)
    {
        _overlay.Set(family, key, value);
        _overlaidBytes += key.Length + (value?.Length ?? 0);
        if (_overlay.RowBytes > bytesMax)
        {
            _spill.Take(_overlay);
        }
    }

    /// <summary>Moves the overlay into the engine's batch.</summary>
    private void AddOverlay()
    {
        if (_overlay.Count == 0)
        {
            return;
        }

        RangeDeleter? deleter = null;
        foreach (ColumnFamily family in Overlay.Families)
        {
            foreach (Overlay.DeletedRange range in _overlay.Ranges(family))
            {
                deleter ??= new RangeDeleter(engine, _batch);
                deleter.Delete(family, range.Start, range.End);
            }

            foreach (Overlay.Row row in _overlay.Rows(family))
            {
                if (row.Value is null)
                {
                    _batch.Delete(family, row.Key);
                }
                else
                {
                    _batch.Put(family, row.Key, row.Value);
                }
            }
        }

        _overlay.Clear();
    }

    private Span<byte> Scratch(int length)
    {
        if (_scratch.Length < length)
        {
            _scratch = new byte[Math.Max(length, _scratch.Length * 2)];
        }

        return _scratch.AsSpan(0, length);
    }
}
