namespace Kv.Protocol;

/// <summary>The limits of a Decide whose ranges the leader checks. A larger transaction takes range intents.</summary>
public static class RangeCheckLimits
{
    public const int RangesMax = 8;

    /// <summary>Its ranges, its writes, and a check for each key that it has read.</summary>
    public const int MutationsMax = 256;
}
