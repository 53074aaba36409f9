// Owns a walk that seeks past known gaps, and finds new ones where a move has skipped many tombstones. Window n is the
// range between the gaps n - 1 and n.
// Invariants: the raw iterator is bounded to one window; the gaps hold for its view (Gap law).
namespace Kv.Engine.Shortcuts;

/// <summary>What an iterator reads: [Start, End) of a family. An empty bound is open.</summary>
internal readonly record struct WalkRange(
    IRawEngine Engine, ColumnFamily Family, ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End, WalkKind Kind)
{
    /// <summary>RocksDB can change only the bounds that an iterator was created with.</summary>
    public bool UsesGaps => Family != ColumnFamily.Meta && !Start.IsEmpty && Start.Span.SequenceCompareTo(End.Span) < 0;
}

internal sealed class GapIterator : IEngineIterator
{
    /// <summary>Skipping fewer tombstones costs less than checking a gap.</summary>
    internal const int TombstonesMin = 64;

    /// <summary>The cost of entering the next window. Counting it joins gaps that no live key separates.</summary>
    private const int TombstonesPerSeek = 16;

    /// <summary>A check reads its gap again, so a walk over many gaps leaves most of them to later walks.</summary>
    private const int ChecksMax = 16;

    /// <summary>A check ends without a gap if so many keys were put there since the walk's view.</summary>
    private const int LiveKeysMax = 1_024;

    /// <summary>Counting slows every move, so most walks stop it if their first moves have skipped nothing.</summary>
    private const int CountedMovesMin = 8;

    private readonly WalkRange _range;
    private readonly IRawIterator _rows;
    private readonly GapList _gaps;
    private int _window;
    private int _checksLeft;
    private int _passedGapCount;
    private long _moveCount;
    private bool _isCounting = true;

    // The key at which the current move began.
    private byte[] _from = [];
    private int _fromLength;

    private GapIterator(WalkRange range, IRawIterator rows, GapList gaps)
    {
        _range = range with { Start = range.Start.ToArray(), End = range.End.ToArray() };
        _rows = rows;
        _gaps = gaps;
        _checksLeft = range.Kind == WalkKind.Keys ? 0 : ChecksMax;
    }

    private enum Move : byte
    {
        Seek,
        Next,
        SeekForPrev,
        Prev,
    }

    public bool Valid => _rows.Valid;

    public ReadOnlySpan<byte> Key => _rows.Key;

    public ReadOnlySpan<byte> Value => _rows.Value;

    public long SkippedCount { get; private set; }

    private ReadOnlySpan<byte> Start => _range.Start.Span;

    private ReadOnlySpan<byte> End => _range.End.Span;

    private ReadOnlySpan<byte> From => _from.AsSpan(0, _fromLength);

    /// <summary>Opens an iterator over the newest state.</summary>
    public static IEngineIterator Open(WalkRange range)
    {
        IRawIterator rows = range.Engine.Gaps.TakeView(
            range, static range => range.Engine.Iterate(range), out ViewGaps gaps);
        return Wrap(range, rows, gaps);
    }

    public static IEngineIterator Wrap(WalkRange range, IRawIterator rows, ViewGaps gaps) =>
        range.UsesGaps ? new GapIterator(range, rows, gaps.Of(range.Family)) : rows;

    public void SeekToFirst() => Run(Move.Seek, Start);

    public void SeekToLast() => Run(Move.SeekForPrev, End);

    public void Seek(ReadOnlySpan<byte> key) => Run(Move.Seek, Greater(key, Start));

    public void SeekForPrev(ReadOnlySpan<byte> key) => Run(Move.SeekForPrev, Lesser(key, End));

    public void Next()
    {
        if (_isCounting)
        {
            Run(Move.Next, Key);
        }
        else
        {
            Forward(Move.Next);
        }
    }

    public void Prev()
    {
        if (_isCounting)
        {
            Run(Move.Prev, Key);
        }
        else
        {
            Backward(Move.Prev);
        }
    }

    /// <summary>
    /// Only single moves can find gaps. So it moves row by row at first, and goes on that way if it meets a tombstone.
    /// Otherwise it passes the remaining rows in one call.
    /// </summary>
    public void NextWhile(RowTest accepts)
    {
        for (; _isCounting && (_moveCount < CountedMovesMin || SkippedCount > 0); Next())
        {
            if (!Valid || !accepts(Key, Value))
            {
                return;
            }
        }

        long before = _isCounting ? _rows.StartCounting() : 0;
        do
        {
            _rows.NextWhile(accepts);
        }
        while (!Valid && EnterLaterWindows() > 0);

        SkippedCount += _isCounting ? _rows.SkippedSince(before) : 0;
    }

    public void Dispose()
    {
        _rows.Dispose();
        _range.Engine.OnWalked(_range, SkippedCount, _passedGapCount);
    }

    private static ReadOnlySpan<byte> Lesser(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) =>
        one.SequenceCompareTo(other) < 0 ? one : other;

    private static ReadOnlySpan<byte> Greater(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) =>
        one.SequenceCompareTo(other) < 0 ? other : one;

    private void Run(Move move, ReadOnlySpan<byte> from)
    {
        if (_from.Length < from.Length)
        {
            _from = new byte[2 * from.Length];
        }

        from.CopyTo(_from);
        _fromLength = from.Length;

        long before = _rows.StartCounting();
        int seekCount = move is Move.Seek or Move.Next ? Forward(move) : Backward(move);
        long skipped = _rows.SkippedSince(before);
        SkippedCount += skipped;
        _passedGapCount += seekCount;
        if (skipped + (seekCount * TombstonesPerSeek) >= TombstonesMin && _checksLeft > 0)
        {
            _checksLeft--;
            CheckPassedRange(move);
        }

        if (++_moveCount == CountedMovesMin && SkippedCount == 0 && _range.Kind != WalkKind.Keys)
        {
            _isCounting = _range.Engine.SampleWalk();
        }

        if (!_isCounting)
        {
            _rows.StopCounting();
        }
    }

    /// <summary>Returns how many further windows it has entered.</summary>
    private int Forward(Move move)
    {
        if (move == Move.Next)
        {
            _rows.Next();
        }
        else if (TryEnter(_gaps.CountUpTo(From)))
        {
            _rows.Seek(From);
        }

        return EnterLaterWindows();
    }

    /// <summary>Until it stands on a row. Returns how many it has entered.</summary>
    private int EnterLaterWindows()
    {
        int first = _window;
        while (!Valid && _window < _gaps.Count && End.SequenceCompareTo(_gaps[_window].End) > 0)
        {
            if (TryEnter(_window + 1))
            {
                _rows.SeekToFirst();
            }
        }

        return _window - first;
    }

    /// <inheritdoc cref="Forward"/>
    private int Backward(Move move)
    {
        if (move == Move.Prev)
        {
            _rows.Prev();
        }
        else if (TryEnter(_gaps.CountUpTo(From)))
        {
            _rows.SeekForPrev(From);
        }

        int first = _window;
        while (!Valid && _window > 0 && Start.SequenceCompareTo(_gaps[_window - 1].Start) < 0)
        {
            if (TryEnter(_window - 1))
            {
                _rows.SeekToLast();
            }
        }

        return first - _window;
    }

    /// <summary>False = the window is outside the walk's range.</summary>
    private bool TryEnter(int window)
    {
        _window = window;
        if (_gaps.Count == 0)
        {
            return true;
        }

        ReadOnlySpan<byte> start = window == 0 ? Start : Greater(Start, _gaps[window - 1].End);
        ReadOnlySpan<byte> end = window == _gaps.Count ? End : Lesser(End, _gaps[window].Start);
        _rows.SetBounds(start, end);
        return start.SequenceCompareTo(end) < 0;
    }

    private void CheckPassedRange(Move move)
    {
        if (move is Move.Seek or Move.Next)
        {
            Check(start: move == Move.Next ? [.. From, 0] : [.. From], end: Valid ? [.. Key] : [.. End]);
        }
        else
        {
            Check(start: Valid ? [.. Key, 0] : [.. Start], end: [.. From]);
        }
    }

    /// <summary>This walk's view may be old, so the range is read again from the newest state.</summary>
    private void Check(byte[] start, byte[] end)
    {
        if (start.SequenceCompareTo(end) >= 0)
        {
            return;
        }

        KnownGaps known = _range.Engine.Gaps.Of(_range.Family);
        GapList candidate = known.BeginCheck(start, end);
        List<byte[]>? liveKeys = null;
        try
        {
            liveKeys = ReadKeys(_range with { Start = start, End = end, Kind = WalkKind.Keys });
        }
        catch (EngineDamagedException)
        {
            // The engine has recorded the corrupt table, which this walk may not need.
        }
        finally
        {
            _range.Engine.Gaps.CountScanned(known.EndCheck(candidate, liveKeys));
        }
    }

    /// <summary>Null = there are too many.</summary>
    private static List<byte[]>? ReadKeys(WalkRange range)
    {
        var keys = new List<byte[]>();
        using IEngineIterator rows = Open(range);
        for (rows.SeekToFirst(); rows.Valid && keys.Count < LiveKeysMax; rows.Next())
        {
            keys.Add(rows.Key.ToArray());
        }

        return rows.Valid ? null : keys;
    }
}
