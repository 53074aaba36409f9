namespace Kv.Protocol;

/// <summary>The links of one store to the others.</summary>
/// <param name="Stable">Those to running stores that neither end calls unstable.</param>
/// <param name="Unstable">Those that one end calls unstable.</param>
public readonly record struct LinkCounts(int Stable, int Unstable)
{
    /// <param name="others">The other stores of the cluster.</param>
    /// <param name="runs">Whether the other store runs.</param>
    /// <param name="isUnstable">Whether either end calls the link to it unstable.</param>
    public static LinkCounts Of<TStore>(
        IEnumerable<TStore> others, Func<TStore, bool> runs, Func<TStore, bool> isUnstable)
    {
        int stable = 0;
        int unstable = 0;
        foreach (TStore other in others)
        {
            if (isUnstable(other))
            {
                unstable++;
            }
            else if (runs(other))
            {
                stable++;
            }
        }

        return new LinkCounts(stable, unstable);
    }
}
