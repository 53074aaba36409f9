using System.Buffers;
using System.Security.Cryptography;
using Kv.Base;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Reads a text record by record (lines, elements of an array, rows of CSV) as bytes, with numbers and offsets, and
/// keeps the SHA-256 of all that the records so far were made of. A record above the limit is passed over and reported,
/// never held. One reader at a time.
/// </summary>
internal sealed class RecordReader : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    private static readonly SearchValues<byte> BeforeRecords = SearchValues.Create(" \t\r\n,["u8);

    private readonly Stream _input;
    private readonly int _recordBytesMax;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private byte[] _buffer = new byte[ChunkBytes];
    private int _start;
    private int _end;
    private bool _isAtEnd;
    private long _watchedOffset = -1;
    private long _lineEnds;
    private TextPosition? _beforeOpenEnd;

    /// <param name="input">Stays the caller's.</param>
    /// <param name="recordBytesMax">Longest record, the line end behind it not counted.</param>
    public RecordReader(Stream input, int recordBytesMax)
    {
        Invariant.Require(recordBytesMax > 0);
        _input = input;
        _recordBytesMax = recordBytesMax;
    }

    /// <summary>What ends a record; changed only between two of them.</summary>
    public IRecordCutter Cutter { get; set; } = new LineCutter();

    /// <summary>False = no position will be saved, so their hashes need not mean anything.</summary>
    public bool KeepsHash { get; init; } = true;

    /// <summary>Number of the record read last; 0 before the first.</summary>
    public long Number { get; private set; }

    /// <summary>Bytes up to the end of the record read last, what parts it from the next included.</summary>
    public long Offset { get; private set; }

    /// <summary>SHA-256 of the bytes before the watched offset, once they were read.</summary>
    public string? WatchedHash { get; private set; }

    /// <summary>The line in which the bytes end that the input has given so far.</summary>
    public long LastLine => _lineEnds + _buffer.AsSpan(_start, _end - _start).Count((byte)'\n') + 1;

    /// <summary>
    /// The end of the last record that has come to its end. One that the text ends in may go on when the file has
    /// grown.
    /// </summary>
    public TextPosition Position => _beforeOpenEnd ?? PositionNow;

    private TextPosition PositionNow => new(Number, Offset, Convert.ToHexStringLower(_hash.GetCurrentHash()));

    /// <summary>Has <see cref="WatchedHash"/> say what the bytes before <paramref name="offset"/> were.</summary>
    public void Watch(long offset)
    {
        Invariant.Require(offset >= Offset);
        _watchedOffset = offset;
        Consume(0);
    }

    /// <summary>
    /// Bytes that come next, without taking them: <paramref name="count"/> unless the text ends before, or more. Valid
    /// until the next call.
    /// </summary>
    public async ValueTask<ReadOnlyMemory<byte>> PeekAsync(int count, CancellationToken cancellationToken)
    {
        while (_end - _start < count && !_isAtEnd)
        {
            await FillAsync(cancellationToken);
        }

        return _buffer.AsMemory(_start, _end - _start);
    }

    /// <summary>The next record, valid until the next call; null behind the last one.</summary>
    public async ValueTask<InputRecord?> ReadAsync(CancellationToken cancellationToken)
    {
        Cutter.Begin();
        int scanned = 0;
        while (true)
        {
            int length = Cutter.FindEnd(_buffer.AsSpan(_start, _end - _start), ref scanned, _isAtEnd);
            if (length >= 0)
            {
                return Take(length, isWhole: true);
            }

            if (_isAtEnd)
            {
                return _end == _start ? null : Take(_end - _start, isWhole: false);
            }

            if (_end - _start > _recordBytesMax && scanned > _recordBytesMax)
            {
                return await SkipAsync(scanned, cancellationToken);
            }

            await FillAsync(cancellationToken);
        }
    }

    public void Dispose() => _hash.Dispose();

    private InputRecord Take(int length, bool isWhole)
    {
        ReadOnlyMemory<byte> bytes = _buffer.AsMemory(_start, length);
        long line = LineOf(bytes.Span);
        _beforeOpenEnd = isWhole ? null : PositionNow;
        Consume(length);
        Number++;
        bytes = Cutter.Trim(bytes);
        bool isTooLong = bytes.Length > _recordBytesMax;
        return new InputRecord(Number, line, isTooLong ? default : bytes, isTooLong, isWhole);
    }

    private async ValueTask<InputRecord> SkipAsync(int scanned, CancellationToken cancellationToken)
    {
        long line = LineOf(_buffer.AsSpan(_start, scanned));
        TextPosition before = PositionNow;
        while (true)
        {
            Consume(scanned);
            scanned = 0;
            int length = Cutter.FindEnd(_buffer.AsSpan(_start, _end - _start), ref scanned, _isAtEnd);
            if (length >= 0 || _isAtEnd)
            {
                LineOf(_buffer.AsSpan(_start, length >= 0 ? length : _end - _start));
                Consume(length >= 0 ? length : _end - _start);
                Number++;
                _beforeOpenEnd = length >= 0 ? null : before;
                return new InputRecord(Number, line, default, IsTooLong: true, IsWhole: length >= 0);
            }

            LineOf(_buffer.AsSpan(_start, scanned));
            if (scanned == 0)
            {
                await FillAsync(cancellationToken);
            }
        }
    }

    // The line that the record begins in, whatever parts it from the one before passed over; counts line ends.
    private long LineOf(ReadOnlySpan<byte> record)
    {
        int before = Math.Max(record.IndexOfAnyExcept(BeforeRecords), 0);
        long line = Cutter is LineCutter ? Number + 1 : _lineEnds + record[..before].Count((byte)'\n') + 1;
        _lineEnds += record.Count((byte)'\n');
        return line;
    }

    private void Consume(int count)
    {
        if (_watchedOffset >= Offset && _watchedOffset <= Offset + count)
        {
            int before = (int)(_watchedOffset - Offset);
            _hash.AppendData(_buffer, _start, before);
            WatchedHash = Convert.ToHexStringLower(_hash.GetCurrentHash());
            _hash.AppendData(_buffer, _start + before, count - before);
            _watchedOffset = -1;
        }
        else if (KeepsHash)
        {
            _hash.AppendData(_buffer, _start, count);
        }

        _start += count;
        Offset += count;
    }

    private async ValueTask FillAsync(CancellationToken cancellationToken)
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }

        if (_end == _buffer.Length)
        {
            // Grows up to a record above the limit, which is then passed over.
            Array.Resize(ref _buffer, _buffer.Length * 2);
        }

        // A read of standard input cannot be canceled.
        int count = await _input.ReadAsync(_buffer.AsMemory(_end), cancellationToken).AsTask()
            .WaitAsync(cancellationToken);
        _end += count;
        _isAtEnd = count == 0;
    }
}

/// <summary>A place between two records.</summary>
/// <param name="Number">Records before it.</param>
/// <param name="Offset">Bytes before it.</param>
/// <param name="Sha256">Of those bytes, in hexadecimal.</param>
internal sealed record TextPosition(long Number, long Offset, string Sha256);

/// <summary>A record of the input.</summary>
/// <param name="Number">Counts all records, blank ones too.</param>
/// <param name="Line">The line that it begins in.</param>
/// <param name="Bytes">Without what parts it from others; nothing is kept of one that was too long.</param>
/// <param name="IsTooLong">Above the limit.</param>
/// <param name="IsWhole">False = the text ended before the record did, and may go on when the file has grown.</param>
internal readonly record struct InputRecord(
    long Number, long Line, ReadOnlyMemory<byte> Bytes, bool IsTooLong, bool IsWhole);
