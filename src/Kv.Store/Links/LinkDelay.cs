// Owns the delay of one link, in microseconds (Link law). A store that fills its own line delays only what it sends,
// while distance delays both directions.
namespace Kv.Store.Links;

internal sealed class LinkDelay
{
    /// <summary>How far the clocks of two stores may drift apart, in microseconds.</summary>
    private const long DriftPerSecondMax = 200;

    private static readonly Sample None = new(long.MaxValue, long.MaxValue);

    private Sample _leastOfSecond = None;
    private Sample _leastEver = None;

    /// <summary>The shortest of the last second; 0 = not known.</summary>
    public long RoundTrip { get; private set; }

    /// <summary>The round trip, if the way out had become no slower than the way in.</summary>
    public long WithoutOwnQueue { get; private set; }

    public void Add(long roundTrip, long inbound) =>
        _leastOfSecond = _leastOfSecond.Least(new Sample(Math.Max(1, roundTrip), inbound));

    public void EndSecond()
    {
        if (_leastOfSecond == None)
        {
            return;
        }

        _leastEver = _leastEver.Least(_leastOfSecond);
        RoundTrip = _leastOfSecond.RoundTrip;
        long inboundRise = _leastOfSecond.Inbound - _leastEver.Inbound;
        WithoutOwnQueue = Math.Min(RoundTrip, _leastEver.RoundTrip + (2 * inboundRise));
        _leastEver = _leastEver with { Inbound = _leastEver.Inbound + DriftPerSecondMax };
        _leastOfSecond = None;
    }

    /// <summary>The inbound delay includes the offset between the clocks, so only its changes mean anything.</summary>
    private readonly record struct Sample(long RoundTrip, long Inbound)
    {
        public Sample Least(Sample other) =>
            new(Math.Min(RoundTrip, other.RoundTrip), Math.Min(Inbound, other.Inbound));
    }
}
