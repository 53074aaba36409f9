// Owns the draw of where threads pause, and for how long.
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Kv.Base;

namespace Kv.Simulation.Threads;

/// <summary>
/// A step is a thread's way from one place to the next. Steps share the pauses equally, however often they are taken.
/// Otherwise idle loops that read the clock would get nearly all, and a split none. Each world favours some steps.
/// </summary>
internal sealed class PausePlan(DeterministicRandom random, long tickMs)
{
    private const double PausesPerSecond = 0.02;
    private const double FavouredShare = 0.12;
    private const double FavouredTimes = 40;
    private const double ChanceMax = 0.3;

    // Short pauses last from a loop's turn to a few rounds of consensus.
    private const long ShortNsMin = 125_000;
    private const int ShortDoublingsMax = 8;

    private const double LongShare = 0.03;
    private const int LongTicksMax = 5;

    /// <summary>An old clock reading does harm only beyond the allowed drift.</summary>
    private const double LongShareAfterClock = 0.25;

    /// <summary>A few pauses outlast a lease and an election.</summary>
    private const double LongestShare = 0.002;
    private const int LongestTicksMax = 25;

    private readonly Dictionary<Step, (long Count, double Rate)> _steps = [];

    /// <summary>Returns the nanoseconds for which the thread pauses; 0 = it does not.</summary>
    public long Draw(string thread, string from, string to, Instant now)
    {
        ref (long Count, double Rate) step =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_steps, new Step(thread, from, to), out bool isKnown);
        if (!isKnown)
        {
            step.Rate = random.Chance(FavouredShare) ? PausesPerSecond * FavouredTimes : PausesPerSecond;
        }

        step.Count++;
        double takenPerSecond = step.Count / (now.Nanoseconds / 1e9);
        return random.Chance(Math.Min(ChanceMax, step.Rate / takenPerSecond)) ? DrawLength(to) : 0;
    }

    private long DrawLength(string place)
    {
        long nsMax = random.NextDouble() switch
        {
            < LongestShare => LongestTicksMax * tickMs * 1_000_000,
            < LongShare => LongTicksMax * tickMs * 1_000_000,
            < LongShareAfterClock when place == StoreClock.AfterReading => LongTicksMax * tickMs * 1_000_000,
            _ => ShortNsMin << random.Next(ShortDoublingsMax + 1),
        };
        return 1 + (long)(random.NextDouble() * nsMax);
    }

    /// <summary>The names are interned, so their text need not be hashed.</summary>
    private readonly record struct Step(string Thread, string From, string To)
    {
        public override int GetHashCode() =>
            RuntimeHelpers.GetHashCode(Thread) + (31 * RuntimeHelpers.GetHashCode(From))
            + (961 * RuntimeHelpers.GetHashCode(To));
    }
}
