// Owns reads of single keys that often follow each other in the engine, as the keys of a removal do. A step of an
// iterator costs a fraction of a lookup, so it steps while that reaches the keys, and otherwise looks them up.
// Invariant: a read finds what a lookup would, as long as nobody writes in the range.
using System.Buffers;
using Kv.Engine;

namespace Kv.Store.Expiring;

/// <param name="engine">Or a snapshot of it.</param>
/// <param name="family">Of all reads.</param>
/// <param name="start">No key that is read is below.</param>
/// <param name="end">All keys that are read are below.</param>
internal sealed class NearbyReads(IEngineReader engine, ColumnFamily family, byte[] start, byte[] end) : IDisposable
{
    private const int StepsMax = 4;

    /// <summary>A few keys are not worth an iterator.</summary>
    private const int ReadsBeforeSeek = 8;

    /// <summary>Scattered keys pay for one seek in so many reads.</summary>
    private const int ReadsPerSeek = 32;

    private IEngineIterator? _rows;
    private long _readsUntilSeek = ReadsBeforeSeek;

    /// <summary>The iterator stands on the first row at or after this key; null = it stands anywhere.</summary>
    private byte[]? _position;

    /// <summary>As <see cref="IEngineReader.TryRead"/>. The array is kept.</summary>
    public bool TryRead<TState>(byte[] key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        _position = TryMoveTo(key) ? key : null;
        if (_position is null)
        {
            return engine.TryRead(family, key, state, read);
        }

        bool isFound = _rows!.Valid && _rows.Key.SequenceEqual(key);
        if (isFound)
        {
            read(_rows.Value, state);
        }

        return isFound;
    }

    public void Dispose() => _rows?.Dispose();

    private bool TryMoveTo(byte[] key)
    {
        _readsUntilSeek--;
        try
        {
            return (_position is not null && key.AsSpan().SequenceCompareTo(_position) >= 0 && TryStepTo(key))
                || TrySeek(key);
        }
        catch (EngineDamagedException)
        {
            // The corruption may lie beside the keys. A lookup meets it only if it needs the table.
            _readsUntilSeek = long.MaxValue;
            return false;
        }
    }

    private bool TryStepTo(byte[] key)
    {
        for (int steps = 0; _rows!.Valid && _rows.Key.SequenceCompareTo(key) < 0; steps++)
        {
            if (steps == StepsMax)
            {
                return false;
            }

            _rows.Next();
        }

        return true;
    }

    private bool TrySeek(byte[] key)
    {
        if (_readsUntilSeek > 0)
        {
            return false;
        }

        _readsUntilSeek = ReadsPerSeek;
        _rows ??= engine.Iterate(family, start, end);
        _rows.Seek(key);
        return true;
    }
}
