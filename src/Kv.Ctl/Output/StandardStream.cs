using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Kv.Ctl.Output;

/// <summary>
/// Standard output and error. The framework's own stream takes a pipe whose reader has gone for one that takes
/// everything, and a command would go on for nobody. Here output fails once, and is silent from then on, so that the
/// streams above it can be closed; error is always silent, since there is nobody left to tell.
/// </summary>
internal sealed partial class StandardStream : Stream
{
    private const int Output = 1;
    private const int Error = 2;

    private const int Interrupted = 4;
    private const int WouldBlockOnLinux = 11;
    private const int WouldBlockOnMac = 35;
    private const int BrokenPipe = 32;

    private const short PollWritable = 0x4;
    private const short PollError = 0x8;
    private const short PollHungUp = 0x10;

    /// <summary>Between two tries on a terminal that some other program has told not to block.</summary>
    private static readonly TimeSpan BlockedPause = TimeSpan.FromMilliseconds(5);

    private readonly int _descriptor;
    private bool _hasFailed;

    private StandardStream(int descriptor) => _descriptor = descriptor;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public static Stream OpenOutput() =>
        OperatingSystem.IsWindows() ? Console.OpenStandardOutput() : new StandardStream(Output);

    public static Stream OpenError() =>
        OperatingSystem.IsWindows() ? Console.OpenStandardError() : new StandardStream(Error);

    /// <summary>Whether standard output is a pipe or terminal that nobody reads any more.</summary>
    public static bool IsOutputClosed()
    {
        var output = new PollRequest { Descriptor = Output, Events = PollWritable };
        return !OperatingSystem.IsWindows() && Poll(ref output, 1, timeoutMs: 0) > 0
            && (output.Found & (PollError | PollHungUp)) != 0;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty && !_hasFailed)
        {
            nint written = WriteFile(_descriptor, buffer, (nuint)buffer.Length);
            if (written >= 0)
            {
                buffer = buffer[(int)written..];
                continue;
            }

            int error = Marshal.GetLastPInvokeError();
            if (error is WouldBlockOnLinux or WouldBlockOnMac)
            {
                Thread.Sleep(BlockedPause);
            }
            else if (error != Interrupted)
            {
                _hasFailed = true;
                string reason = error == BrokenPipe ? "the pipe was closed" : new Win32Exception(error).Message;
                if (_descriptor == Output)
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

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint WriteFile(int file, ReadOnlySpan<byte> bytes, nuint count);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollRequest request, nuint count, int timeoutMs);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int Descriptor;
        public short Events;
        public short Found;
    }
}
