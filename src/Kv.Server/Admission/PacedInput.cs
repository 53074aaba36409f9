// Owns how far Kestrel may read one HTTP/2 connection: a frame of headers is complete for Kestrel only once the port's
// CallPace lets a call begin (Memory law). It reads the length and type of each frame (RFC 9113, 4.1).
using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Kv.Server.Admission;

internal sealed class PacedInput(IDuplexPipe transport, CallPace pace, ClientClock clock) : PipeReader, IDuplexPipe
{
    /// <summary>In one read, so that several connections share a round.</summary>
    public const int CallsMax = 16;

    private const int PrefaceBytes = 24;
    private const int LengthAndTypeBytes = 4;
    private const int FlagsAndStreamBytes = 5;
    private const byte HeadersType = 0x1;
    private const byte ContinuationType = 0x9;

    private readonly PipeReader _input = transport.Input;
    private ReadOnlySequence<byte> _buffer;

    /// <summary>Of the bytes that are not consumed yet.</summary>
    private long _scannedBytes;

    // The frame that is being scanned. The preface counts as the rest of a frame.
    private uint _lengthAndType;
    private int _knownBytes;
    private long _restBytes = PrefaceBytes;

    public PipeReader Input => this;

    public PipeWriter Output => transport.Output;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ReadResult result = await _input.ReadAsync(cancellationToken);
        _buffer = result.Buffer;
        int calls = Scan();
        if (calls > 0 && pace.WaitAsync(calls) is { IsCompleted: false } round)
        {
            clock.Pause();
            await round;
            clock.Resume();
        }

        return _scannedBytes == _buffer.Length
            ? result
            : new ReadResult(_buffer.Slice(0, _scannedBytes), result.IsCanceled, isCompleted: false);
    }

    /// <summary>Any read may have to wait for its round.</summary>
    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return false;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _scannedBytes -= _buffer.Slice(0, consumed).Length;
        _input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    /// <summary>Returns how many frames of headers end in the bytes that it has scanned.</summary>
    private int Scan()
    {
        var reader = new SequenceReader<byte>(_buffer);
        reader.Advance(_scannedBytes);
        int calls = 0;
        while (!reader.End && calls < CallsMax)
        {
            if (_restBytes > 0)
            {
                long skipped = Math.Min(_restBytes, reader.Remaining);
                reader.Advance(skipped);
                _restBytes -= skipped;
                calls += _restBytes == 0 && (byte)_lengthAndType is HeadersType or ContinuationType ? 1 : 0;
                continue;
            }

            reader.TryRead(out byte next);
            _lengthAndType = (_lengthAndType << 8) | next;
            _knownBytes++;
            if (_knownBytes == LengthAndTypeBytes)
            {
                _knownBytes = 0;
                _restBytes = FlagsAndStreamBytes + (_lengthAndType >> 8);
            }
        }

        _scannedBytes = reader.Consumed;
        return calls;
    }
}
