namespace Kv.Os;

/// <summary>
/// Standard output or error. The framework's own stream takes a pipe whose reader has gone for one that accepts
/// everything, so a command would keep running without a reader. Here output fails once, and is silent from then on, so
/// that the streams above it can be closed. Standard error is always silent.
/// </summary>
internal sealed class StandardStream(bool isOutput, StandardStream.WriteCall write) : Stream
{
    /// <summary>Between two attempts on a terminal that another program has made non-blocking.</summary>
    private static readonly TimeSpan BlockedPause = TimeSpan.FromMilliseconds(5);

    private bool _hasFailed;

    public delegate SystemError? WriteCall(ReadOnlySpan<byte> bytes, out int count);

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty && !_hasFailed)
        {
            SystemError? error = write(buffer, out int count);
            if (error is null)
            {
                buffer = buffer[count..];
            }
            else if (error.Name == SystemError.WouldBlock)
            {
                Thread.Sleep(BlockedPause);
            }
            else if (error.Name != SystemError.Interrupted)
            {
                _hasFailed = true;
                string reason = error.Name == SystemError.BrokenPipe ? "the pipe was closed" : error.Text;
                if (isOutput)
                {
                    throw new IOException($"standard output cannot be written: {reason}");
                }
            }
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
