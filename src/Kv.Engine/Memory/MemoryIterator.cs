// Owns a walk over one immutable tree inside bounds. Invariants: valid means standing on a key inside the bounds; no
// move passes over damage.
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.Memory;

internal sealed class MemoryIterator : IRawIterator
{
    private readonly IMemoryDamage? _damage;
    private readonly ColumnFamily _family;
    private ReadOnlyMemory<byte> _start;
    private ReadOnlyMemory<byte>? _end;
    private KeyTreeCursor _cursor;
    private bool _valid;
    private bool _disposed;

    internal MemoryIterator(
        MemoryState state,
        IMemoryDamage? damage,
        ColumnFamily family,
        ReadOnlyMemory<byte> start,
        ReadOnlyMemory<byte>? end)
    {
        _damage = damage;
        _family = family;
        // The caller may reuse its buffers.
        _start = start.ToArray();
        _end = end is { IsEmpty: false } bound ? bound.ToArray() : (ReadOnlyMemory<byte>?)null;
        _cursor = new KeyTreeCursor(state[family]);
    }

    public IMemoryShortcuts? Shortcuts { get; init; }

    public bool Valid => _valid;

    public ReadOnlySpan<byte> Key
    {
        get
        {
            Invariant.Require(_valid);
            return _cursor.Key;
        }
    }

    public ReadOnlySpan<byte> Value
    {
        get
        {
            Invariant.Require(_valid);
            return _cursor.Value;
        }
    }

    public void SeekToFirst() => Seek(_start.Span);

    public void SeekToLast()
    {
        CheckOpen();
        if (_end is { } end)
        {
            _cursor.SeekBelow(end.Span);
        }
        else
        {
            _cursor.SeekToLast();
        }

        SettleBack(_end.GetValueOrDefault().Span, isFromTouched: false);
    }

    public void Seek(ReadOnlySpan<byte> key)
    {
        CheckOpen();
        ReadOnlySpan<byte> from = key.SequenceCompareTo(_start.Span) < 0 ? _start.Span : key;
        _cursor.Seek(from);
        SettleForward(from);
    }

    public void SeekForPrev(ReadOnlySpan<byte> key)
    {
        if (_end is { } end && key.SequenceCompareTo(end.Span) >= 0)
        {
            SeekToLast();
            return;
        }

        CheckOpen();
        _cursor.Seek(key);
        if (!_cursor.Valid)
        {
            _cursor.SeekToLast();
        }
        else if (!_cursor.Key.AsSpan().SequenceEqual(key))
        {
            _cursor.Prev();
        }

        SettleBack(key, isFromTouched: true);
    }

    public void Next()
    {
        Invariant.Require(_valid);
        byte[] from = _cursor.Key;
        _cursor.Next();
        SettleForward(from);
    }

    public void Prev()
    {
        Invariant.Require(_valid);
        byte[] from = _cursor.Key;
        _cursor.Prev();
        SettleBack(from, isFromTouched: true);
    }

    public void SetBounds(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        CheckOpen();
        _valid = false;
        _start = start.ToArray();
        _end = end.ToArray();
    }

    public long StartCounting() => 0;

    public long SkippedSince(long start) => Shortcuts?.DrawGap() == true ? GapIterator.TombstonesMin : 0;

    public void StopCounting()
    {
    }

    public void Dispose()
    {
        _valid = false;
        _disposed = true;
    }

    private void CheckOpen() => ObjectDisposedException.ThrowIf(_disposed, this);

    private void SettleForward(ReadOnlySpan<byte> from)
    {
        _valid = false;
        bool isInside = IsInside();
        _damage?.Check(_family, from, isInside ? _cursor.Key : _end.GetValueOrDefault().Span, isEndTouched: isInside);
        _valid = isInside;
    }

    private void SettleBack(ReadOnlySpan<byte> from, bool isFromTouched)
    {
        _valid = false;
        bool isInside = IsInside();
        _damage?.Check(_family, isInside ? _cursor.Key : _start.Span, from, isFromTouched);
        _valid = isInside;
    }

    private bool IsInside() =>
        _cursor.Valid
            && _cursor.Key.AsSpan().SequenceCompareTo(_start.Span) >= 0
            && (_end is not { } end || _cursor.Key.AsSpan().SequenceCompareTo(end.Span) < 0);
}
