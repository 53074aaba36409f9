using Kv.Protocol.Commands;

namespace Kv.Store.Transactions;

/// <summary>What a transaction needs of a key that it holds. The numbers are on disk.</summary>
internal enum HoldKind : byte
{
    /// <summary>It has read the key: others may read it and not write it.</summary>
    Shared = 0,

    /// <summary>It will put a value. Nobody else reads or writes the key.</summary>
    Put = 1,

    /// <summary>It will delete the key. Nobody else reads or writes it.</summary>
    Delete = 2,

    /// <summary>
    /// It has read a value that ends, and for which time stands still now: nobody else may find it dead or alive.
    /// </summary>
    SharedUntilEnd = 3,
}

/// <summary>A transaction's mark on a key, until its verdict is known here (Verdict law).</summary>
/// <param name="Transaction">Whose it is.</param>
/// <param name="Anchor">The key whose region decides it.</param>
/// <param name="RegionTime">When the key was held.</param>
/// <param name="PatienceMs">How long others wait before they ask for the verdict.</param>
/// <param name="Kind">What it keeps others from.</param>
/// <param name="Stored">For a put the value with a header, whose revision means nothing; else empty.</param>
internal sealed record Hold(
    TransactionIdentity Transaction, byte[] Anchor, ulong RegionTime, uint PatienceMs, HoldKind Kind, byte[] Stored)
{
    /// <summary>Of a range intent, the end of its range; otherwise null.</summary>
    public byte[]? End { get; init; }

    /// <summary>On the primary key of a staged transaction, its <see cref="StagedHolds"/>; otherwise null.</summary>
    public byte[]? Staged { get; init; }

    /// <summary>Whether it keeps others from reading.</summary>
    public bool Blocks => Kind != HoldKind.Shared;

    public bool IsLate(ulong now) => now >= RegionTime + (PatienceMs * 1_000UL);
}

/// <summary>
/// That a transaction took effect; kept at its anchor until nothing of it is held any more (Verdict law).
/// </summary>
/// <param name="Transaction">Which one.</param>
/// <param name="RegionTime">When it took effect.</param>
/// <param name="Spans">Where it holds keys in other regions, see <see cref="KeySpans"/>.</param>
internal sealed record Verdict(TransactionIdentity Transaction, ulong RegionTime, byte[] Spans);
