using Kv.Base;

namespace Kv.Bench.Loads;

/// <summary>
/// Draws ranks from 0 to <paramref name="count"/> - 1. The k-th rank has the weight 1 / k^0.99, YCSB's default.
/// </summary>
internal sealed class Zipfian(int count)
{
    private const double Exponent = 0.99;

    private readonly double _low = Area(0.5);
    private readonly double _high = Area(count + 0.5);

    /// <summary>
    /// Draws from the continuous curve and rounds. The area around k exceeds its weight, and the excess is drawn again
    /// (rejection-inversion: Hörmann and Derflinger, 1996).
    /// </summary>
    public int Next(DeterministicRandom random)
    {
        while (true)
        {
            double area = _low + (random.NextDouble() * (_high - _low));
            double k = Math.Clamp(Math.Round(Math.Pow(area * (1 - Exponent), 1 / (1 - Exponent))), 1, count);
            if (Area(k + 0.5) - area <= Math.Pow(k, -Exponent))
            {
                return (int)k - 1;
            }
        }
    }

    private static double Area(double upTo) => Math.Pow(upTo, 1 - Exponent) / (1 - Exponent);
}
