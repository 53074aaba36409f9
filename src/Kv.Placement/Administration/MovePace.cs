using Kv.Base;

namespace Kv.Placement.Administration;

/// <summary>Estimates the time left of a drain or a repair, by its pace since it began.</summary>
/// <param name="BeganAt">Since when nothing has blocked it.</param>
/// <param name="Peers">The peers that were left then.</param>
/// <param name="Bytes">The bytes that were left then.</param>
internal readonly record struct MovePace(Instant BeganAt, int Peers, long Bytes)
{
    /// <summary>Moving an empty peer takes as long as sending so many bytes.</summary>
    private const long BytesPerPeer = 8L << 20;

    /// <summary>Less than this part of an amount says nothing about the rest.</summary>
    private const int SamplePart = 20;

    /// <summary>0 = not known yet, or nothing is left.</summary>
    public long MsLeft(Instant now, int peersLeft, long bytesLeft)
    {
        long elapsedMs = now.MsSince(BeganAt);
        long work = Bytes + (Peers * BytesPerPeer);
        long? byWork = Extrapolate(elapsedMs, work, bytesLeft + (peersLeft * BytesPerPeer));

        // Empty peers may go first, and faster than any rate allows for data.
        long? byBytes = Bytes > work / SamplePart ? Extrapolate(elapsedMs, Bytes, bytesLeft) : 0;
        return byWork is null || byBytes is null ? 0 : Math.Max(byWork.Value, byBytes.Value);
    }

    private static long? Extrapolate(long elapsedMs, long total, long left)
    {
        long done = total - left;
        return done > total / SamplePart ? (long)(elapsedMs * (double)left / done) : null;
    }
}
