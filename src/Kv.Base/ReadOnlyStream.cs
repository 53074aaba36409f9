using System.Text;

namespace Kv.Base;

/// <summary>What every stream that is only read forward has in common.</summary>
public abstract class ReadOnlyStream : Stream
{
    public sealed override bool CanRead => true;

    public sealed override bool CanSeek => false;

    public sealed override bool CanWrite => false;

    public sealed override long Length => throw new NotSupportedException();

    public sealed override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public sealed override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public abstract override int Read(Span<byte> buffer);

    public sealed override void Flush()
    {
    }

    public sealed override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public sealed override void SetLength(long value) => throw new NotSupportedException();

    public sealed override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}

/// <summary>
/// Bytes that were taken from a stream to look at, then the rest of it, then <paramref name="tail"/>. The stream stays
/// the caller's, unless it was made here to unpack his.
/// </summary>
internal sealed class JoinedStream(ReadOnlyMemory<byte> head, Stream rest, ReadOnlyMemory<byte> tail) : ReadOnlyStream
{
    private ReadOnlyMemory<byte> _head = head;
    private bool _isAtTail;

    public bool IsUnpacked => rest is UnpackedStream;

    public override int Read(Span<byte> buffer)
    {
        if (_head.IsEmpty && !_isAtTail && !buffer.IsEmpty)
        {
            int read = rest.Read(buffer);
            if (read > 0)
            {
                return read;
            }

            _isAtTail = true;
            _head = tail;
        }

        int count = Math.Min(buffer.Length, _head.Length);
        _head.Span[..count].CopyTo(buffer);
        _head = _head[count..];
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && IsUnpacked)
        {
            rest.Dispose();
        }

        base.Dispose(disposing);
    }
}

/// <summary>Text of another encoding as UTF-8; says in a reader's words where it is malformed.</summary>
internal sealed class TranscodedStream(Stream input, Encoding encoding) : ReadOnlyStream
{
    private readonly Stream _utf8 =
        Encoding.CreateTranscodingStream(input, encoding, Encoding.UTF8);

    public override int Read(Span<byte> buffer)
    {
        try
        {
            return _utf8.Read(buffer);
        }
        catch (DecoderFallbackException cause)
        {
            throw new InvalidDataException("is corrupt or truncated: its UTF-16 is incomplete", cause);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _utf8.Dispose();
        }

        base.Dispose(disposing);
    }
}
