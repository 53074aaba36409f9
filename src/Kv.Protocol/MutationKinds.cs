using Kv.Protocol.V1;
using static Kv.Protocol.Commands.EntryCodec;
using static Kv.Protocol.MutationFields;

namespace Kv.Protocol;

/// <summary>The one table of mutation kinds. A test requires a row for each.</summary>
public static class MutationKinds
{
    /// <summary>By the kind's number.</summary>
    private static readonly MutationRow[] Rows =
    [
        new(MutationKind.Put, Value, PlainVersion) { IsInTransactions = true },
        new(MutationKind.Delete, None, PlainVersion) { IsInTransactions = true, Deletes = true },
        new(MutationKind.PutIfAbsent, Value, GuardedVersion) { ReturnsValue = true },
        new(MutationKind.CompareAndPut, Value | Expected, GuardedVersion) { ReturnsValue = true },
        new(MutationKind.CompareAndDelete, Expected, GuardedVersion) { ReturnsValue = true, Deletes = true },
        new(MutationKind.GetAndPut, Value, GuardedVersion) { ReturnsValue = true },
        new(MutationKind.DeleteRange, EndKey, GuardedVersion) { Right = AccessRight.DeleteRange, Deletes = true },
        new(MutationKind.Sequence, Number, GuardedVersion),
        new(MutationKind.SequenceReset, Number, GuardedVersion),
        new(MutationKind.PutExpiring, Value | TtlMs, ExpiringVersion) { IsInTransactions = true },
        new(MutationKind.Add, Number | TtlMs, ExpiringVersion) { IsInTransactions = true, ReturnsValue = true },
        new(MutationKind.Append, Value, ExpiringVersion) { IsInTransactions = true, RewritesValue = true },
        new(MutationKind.Check, Expected, ExpiringVersion)
        {
            IsInTransactions = true, ReturnsValue = true, Right = AccessRight.Read,
        },
        new(MutationKind.PutLease, Value | TtlMs, ExpiringVersion) { ReturnsValue = true },
        new(MutationKind.Touch, Expected | TtlMs, ExpiringVersion) { ReturnsValue = true, RewritesValue = true },
        new(MutationKind.PutKeepingTtl, Value | TtlMs, KeepingVersion) { IsInTransactions = true, ReadsValue = true },
        new(MutationKind.CheckRange, EndKey, RangeVersion) { IsInTransactions = true, Right = AccessRight.Read },
    ];

    public static IReadOnlyList<MutationRow> All => Rows;

    /// <summary>Whether the mutation has the form of a lock's renewal or release.</summary>
    public static bool KeepsOrEndsLock(Mutation mutation) =>
        mutation is { Kind: MutationKind.Touch or MutationKind.CompareAndDelete, Expected: not null };

    /// <summary>Null = this version does not know the kind.</summary>
    public static MutationRow? Find(MutationKind kind) => (uint)kind < Rows.Length ? Rows[(int)kind] : null;

    /// <summary>For a kind that was checked.</summary>
    public static MutationRow Of(MutationKind kind) => Find(kind) ?? throw Base.Invariant.Unreachable(kind);
}
