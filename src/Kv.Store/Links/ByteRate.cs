// Owns the rate of one direction of a link (Link law).
namespace Kv.Store.Links;

/// <summary>A moving average over several seconds, since one large message may take that long.</summary>
internal sealed class ByteRate
{
    private const int Seconds = 4;

    private ulong? _total;

    public double PerSecond { get; private set; }

    public void EndSecond(ulong total)
    {
        double bytes = _total is { } before && total > before ? total - before : 0;
        PerSecond += (bytes - PerSecond) / Seconds;
        _total = total;
    }
}
