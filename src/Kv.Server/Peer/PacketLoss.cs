using Kv.Base;

namespace Kv.Server.Peer;

/// <summary>
/// Judges the link to another store by the share of TCP segments that had to be retransmitted recently. Unlike late
/// heartbeats, retransmissions do not come from a busy process. Safe from any thread.
/// </summary>
internal sealed class PacketLoss(TimeProvider clock)
{
    private const double HalfLifeMs = 4_000;
    private const double ShareMin = 0.1;

    /// <summary>Fewer retransmissions than this also happen on a healthy link.</summary>
    private const double RetransmittedMin = 4;

    /// <summary>A lossy link sends little while it backs off, so it stays lossy for this long.</summary>
    private const int HoldMs = 10_000;

    private readonly Lock _lock = new();
    private double _sent;
    private double _retransmitted;
    private Instant _countedAt = Instant.Now(clock);
    private Instant _lossyUntil;

    public bool IsLossy
    {
        get
        {
            lock (_lock)
            {
                return Instant.Now(clock) < _lossyUntil;
            }
        }
    }

    public void Count(uint sent, uint retransmitted)
    {
        lock (_lock)
        {
            Instant now = Instant.Now(clock);
            double kept = Math.Pow(0.5, now.MsSince(_countedAt) / HalfLifeMs);
            _countedAt = now;
            _sent = (_sent * kept) + sent;
            _retransmitted = (_retransmitted * kept) + retransmitted;
            if (retransmitted > 0 && _retransmitted >= Math.Max(RetransmittedMin, _sent * ShareMin))
            {
                _lossyUntil = now.PlusMs(HoldMs);
            }
        }
    }
}
