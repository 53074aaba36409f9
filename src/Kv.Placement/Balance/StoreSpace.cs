namespace Kv.Placement.Balance;

/// <summary>How much of a store's disk its peers take, and how much more they may take.</summary>
/// <param name="UsedBytes">Of its peers, with the moves in flight counted as done.</param>
/// <param name="CapacityBytes">With so many bytes of peers the store is low on space; may be negative.</param>
/// <param name="SpareBytes">
/// What it can receive now and stay clear of being low on space. A peer that is leaving has not freed its space yet.
/// </param>
public readonly record struct StoreSpace(long UsedBytes, long CapacityBytes, long SpareBytes)
{
    /// <summary>More than any disk, and far from an overflow.</summary>
    public const long UnlimitedBytes = 1L << 60;

    /// <summary>A store above this fill gives peers to emptier ones.</summary>
    public const double HighFill = 0.7;

    /// <summary>Sizes are estimates, and grow. So fills count as different only when they are this far apart.</summary>
    public const double FillMargin = 0.05;

    /// <summary>Up to this fill, space decides nothing.</summary>
    public const double LowFill = HighFill - (2 * FillMargin);

    public static readonly StoreSpace Unlimited = new(0, UnlimitedBytes, UnlimitedBytes);

    /// <summary>
    /// Its greatest capacity lately. Compactions and snapshots borrow space, and a removed peer frees its space late. A
    /// store that gave peers away for that would give far too many.
    /// </summary>
    public long PeakCapacityBytes { get; init; } = long.MinValue;

    /// <summary>What a repair may bring beyond the spare bytes, up to the low mark itself.</summary>
    public long MarginBytes { get; init; }

    /// <summary>Once it has settled: 0 = empty, and from 1 on it is low on space.</summary>
    public double Fill => FillOf(UsedBytes, Math.Max(CapacityBytes, PeakCapacityBytes));

    /// <summary>The fill for people, at most 100.</summary>
    public int Percent => (int)(100 * Math.Clamp(Fill, 0, 1));

    /// <summary>Its highest fill on the way, if it receives so much more before the leaving peers are gone.</summary>
    public double FillWith(long moreBytes) => FillOf(CapacityBytes - SpareBytes + moreBytes, CapacityBytes);

    public StoreSpace Receive(long bytes) =>
        this with { UsedBytes = UsedBytes + bytes, SpareBytes = SpareBytes - bytes };

    public StoreSpace Give(long bytes) => this with { UsedBytes = UsedBytes - bytes };

    private static double FillOf(long bytes, long capacity) =>
        capacity <= 0 ? double.PositiveInfinity : (double)bytes / capacity;
}
