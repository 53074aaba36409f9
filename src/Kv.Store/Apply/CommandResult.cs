using Kv.Protocol.V1;
using Kv.Store.Transactions;

namespace Kv.Store.Apply;

internal enum CommandStatus : byte
{
    Applied = 0,
    EpochNotMatch = 1,
    KeyNotInRegion = 2,
    BelowFloor = 3,
    BelowMark = 4,

    /// <summary>The region is about to be taken over by a neighbour.</summary>
    Merging = 5,

    /// <summary>What it had to read is damaged, and there is no other copy of the region.</summary>
    Damaged = 6,

    /// <summary>A transaction holds a key that it needs.</summary>
    KeyHeld = 7,

    /// <summary>Transactions hold as many keys as may be held.</summary>
    TooManyHolds = 8,

    /// <summary>
    /// The stamp of a transaction lies far ahead of region time: whether it will take effect is open.
    /// </summary>
    StampAhead = 9,

    /// <summary>A staged transaction may have committed, so that an Ask or a view cannot tell.</summary>
    Staged = 10,

    /// <summary>The region's write mode rejects it.</summary>
    ReadOnly = 11,
}

/// <summary>
/// What apply decided on one command. <paramref name="Told"/> is the whole answer of a write that has more to tell than
/// its revision; null for all others.
/// </summary>
internal readonly record struct CommandResult(
    CommandStatus Status, ulong Revision, ulong Floor, ulong RegionTime, WriteResult? Told = null)
{
    /// <summary>What <see cref="CommandStatus.KeyHeld"/> or <see cref="CommandStatus.Staged"/> is about.</summary>
    public Hold? Hold { get; init; }

    /// <summary>The internal key of that.</summary>
    public byte[]? HeldKey { get; init; }

    /// <summary>The region as a view of it begins here; null for all else.</summary>
    public ViewStepResult? Opened { get; init; }

    /// <summary>For a change of the write mode, and for <see cref="CommandStatus.ReadOnly"/>.</summary>
    public WriteModeResult? Mode { get; init; }
}
