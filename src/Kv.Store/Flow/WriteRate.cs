// Owns how fast a leader admits writes for a store whose engine is under pressure (decision 0044). The rate falls until
// the engine keeps up, so nothing here has to know how fast the disk is.
using Kv.Engine;

namespace Kv.Store.Flow;

internal static class WriteRate
{
    /// <summary>A follower slows writers only this far. If that is not enough, it falls behind.</summary>
    public const int FollowerPressureMax = 750;

    /// <summary>The rate is halved so often on the way to full pressure.</summary>
    private const int Halvings = 9;

    /// <summary>The cost that a leader admits per second, in the bytes of <see cref="PendingWrite.Cost"/>.</summary>
    public static double BytesPerSecond(long bytesPerSecondMax, int pressure) =>
        bytesPerSecondMax / Math.Pow(2, Halvings * (double)pressure / EngineBacklog.PressureMax);
}
