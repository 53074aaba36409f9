// Owns the engine batch that apply is building, and what reads through it (Apply law). Only writes with conditions
// read; so that all others stay free of cost, a batch begins blind and is made readable, while it is empty, for the
// first entry that reads. From then on the overlay follows everything that goes in.
//
// Invariant: a readable batch's overlay holds all that the batch holds of data and aux.
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Apply;

internal sealed class ApplyBatch(IEngine engine) : IDisposable
{
    private readonly IEngineBatch _batch = engine.NewBatch();
    private readonly Overlay _overlay = new();
    private SharedView? _view;

    public IEngine Engine => engine;

    /// <summary>For rows of meta, which nothing reads through the batch.</summary>
    public IEngineBatch Inner => _batch;

    public int Count => _batch.Count;

    public long ByteCount => _batch.ByteCount;

    public bool IsReadable { get; private set; }

    /// <summary>The region whose commands are being applied. All its effects on keys pass through here.</summary>
    public RegionApplier? Writer { get; set; }

    /// <summary>For tests: revision, key, the end of a deleted range, and the row that was put.</summary>
    public Action<ulong, byte[], byte[]?, byte[]?>? Observer { get; set; }

    /// <summary>From now on it can be read through. It must be empty: write it first.</summary>
    public void MakeReadable()
    {
        Invariant.Require(_batch.Count == 0);
        IsReadable = true;
    }

    public void Put(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (family == ColumnFamily.Data && Writer is not null)
        {
            Writer.Changes?.OnPut(key, value);
            Observer?.Invoke(Writer.State.Revision, key.ToArray(), null, value.ToArray());
        }

        _batch.Put(family, key, value);
        if (IsReadable)
        {
            _overlay.Set(family, key.ToArray(), value.ToArray());
        }
    }

    public void Delete(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        if (family == ColumnFamily.Data && Writer is not null)
        {
            Writer.Changes?.OnDelete(key, this);
            Observer?.Invoke(Writer.State.Revision, key.ToArray(), null, null);
        }

        _batch.Delete(family, key);
        if (IsReadable)
        {
            _overlay.Set(family, key.ToArray(), value: null);
        }
    }

    public void DeleteRange(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (family == ColumnFamily.Data && Writer is not null)
        {
            Writer.Changes?.OnDeleteRange(start, end);
            Observer?.Invoke(Writer.State.Revision, start.ToArray(), end.ToArray(), null);
        }

        _batch.DeleteRange(family, start, end);
        if (IsReadable)
        {
            _overlay.DeleteRange(family, start.ToArray(), end.ToArray());
        }
    }

    /// <summary>What the key holds once the batch is written; null = absent.</summary>
    public byte[]? Read(ColumnFamily family, byte[] key)
    {
        Invariant.Require(IsReadable);
        return _overlay.TryFind(family, key, out byte[]? value) ? value : engine.Get(family, key);
    }

    /// <summary>
    /// A view of all that was applied so far, the same until more is written. It must be empty: write it first. Whoever
    /// takes it releases it.
    /// </summary>
    public SharedView View()
    {
        Invariant.Require(_batch.Count == 0);
        _view ??= new SharedView(engine.Snapshot());
        return _view.Share();
    }

    /// <summary>Writes it, unless it is empty, and begins anew, blind.</summary>
    public void Write(bool sync = false)
    {
        _view?.Release();
        _view = null;
        if (_batch.Count > 0)
        {
            engine.Write(_batch, sync);
            _batch.Clear();
        }

        if (IsReadable)
        {
            _overlay.Clear();
            IsReadable = false;
        }
    }

    public void Dispose()
    {
        _view?.Release();
        _batch.Dispose();
    }
}
