using System.Buffers.Binary;
using System.Net.Sockets;

namespace Kv.Rpc.Client;

/// <summary>
/// A connection that ends when the other machine has acknowledged nothing for too long. The system's own limit
/// (TCP_USER_TIMEOUT) would also end one whose other side is there and takes nothing for now, as a paused process does.
/// Asks the system only while something is on its way. On Linux only.
/// </summary>
internal sealed class WatchedStream : NetworkStream
{
    private const int TcpLevel = 6;

    /// <summary>TCP_INFO, and where in it (struct tcp_info) the numbers lie that are read here.</summary>
    private const int TcpInfo = 11;
    private const int RetransmitsAt = 2;
    private const int ProbesAt = 3;
    private const int UnacknowledgedAt = 24;
    private const int MsSinceAcknowledgedAt = 56;
    private const int RetransmittedAt = 100;
    private const int UnsentBytesAt = 144;
    private const int DataSegmentsAt = 156;
    private const int InfoBytes = 160;

    /// <summary>More sent again, or asked, without any answer, than some lost packets explain.</summary>
    private const int UnansweredMin = 3;

    private readonly Socket _socket;
    private readonly long _timeoutMs;
    private readonly Timer _timer;
    private readonly TimeSpan _period;
    private readonly byte[] _info = new byte[InfoBytes];
    private readonly Action<uint, uint>? _onSegmentsSent;
    private (uint Sent, uint Retransmitted) _segments;
    private long _watchedSince;

    // Set by the writer, cleared by the timer.
    private int _isWatching;

    public WatchedStream(Socket socket, TimeSpan acknowledgeTimeout, Action<uint, uint>? onSegmentsSent)
        : base(socket, ownsSocket: true)
    {
        _socket = socket;
        _onSegmentsSent = onSegmentsSent;
        _timeoutMs = (long)acknowledgeTimeout.TotalMilliseconds;
        _period = acknowledgeTimeout / 4;
        _timer = new Timer(
            static stream => ((WatchedStream)stream!).Look(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ValueTask writing = base.WriteAsync(buffer, cancellationToken);
        if (Volatile.Read(ref _isWatching) == 0 && Interlocked.Exchange(ref _isWatching, 1) == 0)
        {
            _watchedSince = Environment.TickCount64;
            Again();
        }

        return writing;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _timer.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Look()
    {
        try
        {
            _socket.GetRawSocketOption(TcpLevel, TcpInfo, _info);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It has ended.
            return;
        }

        (uint sent, uint retransmitted) = _segments;
        _segments = (NumberAt(DataSegmentsAt), NumberAt(RetransmittedAt));
        _onSegmentsSent?.Invoke(unchecked(_segments.Sent - sent), unchecked(_segments.Retransmitted - retransmitted));
        bool isUnacknowledged = NumberAt(UnacknowledgedAt) > 0;
        if (!isUnacknowledged && NumberAt(UnsentBytesAt) == 0)
        {
            Volatile.Write(ref _isWatching, 0);
            return;
        }

        bool isGone = isUnacknowledged
            ? _info[RetransmitsAt] >= UnansweredMin && NumberAt(MsSinceAcknowledgedAt) >= _timeoutMs
            : _info[ProbesAt] >= UnansweredMin;
        if (isGone && Environment.TickCount64 - _watchedSince >= _timeoutMs)
        {
            _socket.Close(timeout: 0);
            return;
        }

        Again();
    }

    private void Again()
    {
        try
        {
            _timer.Change(_period, Timeout.InfiniteTimeSpan);
        }
        catch (ObjectDisposedException)
        {
            // It has ended.
        }
    }

    private uint NumberAt(int offset) => BinaryPrimitives.ReadUInt32LittleEndian(_info.AsSpan(offset));
}
