// Owns the effects of one write until its outcome is known: later mutations of the write see them, and they enter the
// batch together or not at all (Apply law).
//
// A few bytes of a write can rewrite a large stored value, many times. So beyond the batch's bound, a put replaces the
// earlier put of its key, and leaves out the bytes that the batch can read again (Memory law). The state that results
// is the same.
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Apply;

internal sealed class StagedWrite
{
    /// <summary>Values below this part of the bound are not worth saving: a write has at most some thousands.</summary>
    private const int SmallValueParts = 16_384;

    private readonly Overlay _overlay = new();
    private readonly List<Effect> _effects = [];
    private readonly List<byte[]> _touched = [];

    /// <summary>The puts of large values, by the array that the overlay has for them.</summary>
    private readonly Dictionary<byte[], Effect> _largePuts = new(ReferenceEqualityComparer.Instance);

    private ApplyBatch _batch = null!;
    private long _largeBytes;
    private bool _hasReplaced;

    /// <summary>Forgets the write before.</summary>
    public void Begin(ApplyBatch batch)
    {
        _batch = batch;
        _overlay.Clear();
        _effects.Clear();
        _touched.Clear();
        _largePuts.Clear();
        _largeBytes = 0;
        _hasReplaced = false;
    }

    /// <summary>The record beside the key; null = absent.</summary>
    public byte[]? ReadAux(byte[] key) =>
        _overlay.TryFind(ColumnFamily.Aux, key, out byte[]? value) ? value : _batch.Read(ColumnFamily.Aux, key);

    /// <summary>The key's stored value; empty = absent. Valid until the next peek.</summary>
    public ReadOnlySpan<byte> Peek(byte[] key) => TryFind(key, out byte[]? stored) ? stored : _batch.Peek(key);

    /// <summary>
    /// Whether the write changes the key's value; then <paramref name="stored"/> null = it deletes it.
    /// </summary>
    public bool TryFind(byte[] key, out byte[]? stored)
    {
        bool isStaged = _overlay.TryFind(ColumnFamily.Data, key, out stored);
        if (stored is not null && _largePuts.TryGetValue(stored, out Effect? put))
        {
            stored = WholeValueOf(put);
        }

        return isStaged;
    }

    /// <summary>Null deletes the record.</summary>
    public void SetAux(byte[] key, byte[]? record) => Add(new Effect(ColumnFamily.Aux, key) { Value = record });

    /// <summary>Notes for watchers that the key's TTL or sequence changes.</summary>
    public void Touch(byte[] key) => _touched.Add(key);

    public void Delete(byte[] key) => Add(new Effect(ColumnFamily.Data, key));

    public void DeleteRange(byte[] start, byte[] end)
    {
        _overlay.DeleteRange(ColumnFamily.Data, start, end);
        _effects.Add(new Effect(ColumnFamily.Data, start) { End = end });
    }

    /// <param name="key">Internal.</param>
    /// <param name="stored">With its header.</param>
    /// <param name="keptBytes">So many bytes at the start of the value are the key's present value.</param>
    public void Put(byte[] key, byte[] stored, int keptBytes = 0)
    {
        var put = new Effect(ColumnFamily.Data, key) { Value = stored };
        if (stored.Length >= _batch.BytesMax / SmallValueParts)
        {
            TrackLarge(put, keptBytes);
        }

        Add(put);
    }

    public void Commit()
    {
        if (_hasReplaced)
        {
            _batch.Writer?.Changes?.DropBlock();
        }

        foreach (byte[] key in _touched)
        {
            _batch.Writer?.Changes?.OnTouch(key);
        }

        foreach (Effect effect in _effects)
        {
            if (effect.IsReplaced)
            {
                continue;
            }

            if (effect.End is not null)
            {
                _batch.DeleteRange(effect.Family, effect.Key, effect.End);
            }
            else if (effect.Value is not null)
            {
                _batch.Put(effect.Family, effect.Key, WholeValueOf(effect));
            }
            else
            {
                _batch.Delete(effect.Family, effect.Key);
            }
        }
    }

    private void Add(Effect effect)
    {
        _overlay.Set(effect.Family, effect.Key, effect.Value);
        _effects.Add(effect);
    }

    private void TrackLarge(Effect put, int keptBytes)
    {
        bool isStaged = _overlay.TryFind(ColumnFamily.Data, put.Key, out byte[]? before);
        Effect? earlier = before is null ? null : _largePuts.GetValueOrDefault(before);
        put.BaseBytes = isStaged ? Math.Min(keptBytes, earlier?.BaseBytes ?? 0) : keptBytes;
        if (_largeBytes > _batch.BytesMax / 2)
        {
            if (earlier is not null)
            {
                Replace(earlier);
            }

            if (put.BaseBytes > 0)
            {
                ReadOnlySpan<byte> value = StoredValue.Read(put.Value, out ulong revision, out ulong expiry);
                put.Value = StoredValue.Of(revision, value[put.BaseBytes..], expiry);
                put.OmitsBase = true;
            }
        }

        _largeBytes += put.Value!.Length;
        _largePuts.Add(put.Value, put);
    }

    private void Replace(Effect earlier)
    {
        _largePuts.Remove(earlier.Value!);
        earlier.Value = null;
        earlier.IsReplaced = true;
        _hasReplaced = true;
    }

    /// <summary>Earlier puts of this write kept the base too, so it is the same while they are committed.</summary>
    private byte[] WholeValueOf(Effect put)
    {
        if (!put.OmitsBase)
        {
            return put.Value!;
        }

        ReadOnlySpan<byte> rest = StoredValue.Read(put.Value, out ulong revision, out ulong expiry);
        try
        {
            ReadOnlySpan<byte> stored = StoredValue.Read(_batch.Peek(put.Key), out _);
            return StoredValue.Of(revision, stored[..put.BaseBytes], rest, expiry);
        }
        catch (EngineDamagedException e)
        {
            // A part of the write may be in the batch. The next start meets the corruption before the write begins.
            throw new EngineException($"a value that a write has read is corrupt now: {e.Message}", e);
        }
    }

    private sealed class Effect(ColumnFamily family, byte[] key)
    {
        public ColumnFamily Family => family;

        public byte[] Key => key;

        /// <summary>Null = a delete.</summary>
        public byte[]? Value { get; set; }

        /// <summary>Set for a deleted range.</summary>
        public byte[]? End { get; init; }

        /// <summary>So many bytes at the start of the value are the value that the batch has under the key.</summary>
        public int BaseBytes { get; set; }

        /// <summary>Whether <see cref="Value"/> lacks those bytes.</summary>
        public bool OmitsBase { get; set; }

        /// <summary>A later put of the key stands for this one.</summary>
        public bool IsReplaced { get; set; }
    }
}
