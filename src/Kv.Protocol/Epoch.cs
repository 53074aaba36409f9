namespace Kv.Protocol;

/// <summary>Which incarnation of a region's membership and range one speaks of (Epoch law).</summary>
/// <param name="ConfVersion">Raised by every membership change.</param>
/// <param name="Version">Raised by every split and merge.</param>
public readonly record struct Epoch(ulong ConfVersion, ulong Version)
{
    /// <summary>
    /// An unsafe recovery raises the membership's version by this, far above what the lost voters can have reached.
    /// </summary>
    public const ulong RecoveryStep = 1 << 20;

    /// <summary>
    /// After the n-th recovery of region 1, ids begin at n times this: lost stores may have seen later blocks.
    /// </summary>
    public const ulong IdsPerRecovery = 1_000_000_000;

    public static readonly Epoch First = new(1, 1);

    /// <summary>Whether an unsafe recovery lies between this one and <paramref name="later"/>.</summary>
    public bool IsBeforeRecoveryOf(Epoch later) => ConfVersion / RecoveryStep < later.ConfVersion / RecoveryStep;

    /// <summary>
    /// Whether this one can only have come after <paramref name="other"/>: no part lower, one part higher.
    /// </summary>
    public bool IsNewerThan(Epoch other) =>
        ConfVersion >= other.ConfVersion && Version >= other.Version && this != other;
}
