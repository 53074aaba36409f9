using System.IO.Compression;

namespace Kv.Base;

/// <summary>
/// What a gzip file holds. The framework takes a file that was cut short for a whole one, so a part of our own is put
/// behind its end: it comes out as the last bytes only if everything before it unpacked to its end.
/// </summary>
internal sealed class UnpackedStream : ReadOnlyStream
{
    private const int BufferBytes = 64 * 1024;

    private static readonly byte[] LastPart = Pack(End);

    private readonly GZipStream _unpacked;
    private readonly byte[] _buffer = new byte[BufferBytes];
    private int _start;
    private int _end;
    private bool _isAtEnd;

    /// <param name="head">What was taken from <paramref name="rest"/> already.</param>
    /// <param name="rest">Stays the caller's.</param>
    public UnpackedStream(ReadOnlyMemory<byte> head, Stream rest) =>
        _unpacked = new GZipStream(new JoinedStream(head, rest, LastPart), CompressionMode.Decompress);

    private static ReadOnlySpan<byte> End => "\0end of the file that was unpacked"u8;

    public override int Read(Span<byte> buffer)
    {
        // The last bytes may be the end, and are held back until more has come behind them.
        while (!_isAtEnd && _end - _start <= End.Length)
        {
            Fill();
        }

        int count = Math.Min(buffer.Length, _end - _start - (_isAtEnd ? 0 : End.Length));
        _buffer.AsSpan(_start, count).CopyTo(buffer);
        _start += count;
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _unpacked.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Fill()
    {
        _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
        _end -= _start;
        _start = 0;
        int count;
        try
        {
            count = _unpacked.Read(_buffer, _end, _buffer.Length - _end);
        }
        catch (InvalidDataException cause)
        {
            throw Damaged(cause);
        }

        _end += count;
        if (count == 0)
        {
            if (!_buffer.AsSpan(0, _end).SequenceEqual(End))
            {
                throw Damaged(cause: null);
            }

            _end = 0;
            _isAtEnd = true;
        }
    }

    private static InvalidDataException Damaged(Exception? cause) =>
        new("is corrupt or truncated: decompression fails before its end", cause);

    private static byte[] Pack(ReadOnlySpan<byte> bytes)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(bytes);
        }

        return packed.ToArray();
    }
}
