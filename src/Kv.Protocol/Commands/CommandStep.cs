using Kv.Protocol.V1;

namespace Kv.Protocol.Commands;

/// <summary>
/// What a command says of a transaction over several regions, beside its mutations; the spans point into the entry.
/// </summary>
public ref struct CommandStep
{
    public StepKind Kind { get; set; }

    public TransactionIdentity Transaction { get; set; }

    /// <summary>Internal key of which the region decides the transaction.</summary>
    public ReadOnlySpan<byte> Anchor { get; set; }

    /// <summary>Where keys are held elsewhere, or are let go, as <see cref="KeySpans"/> reads them.</summary>
    public ReadOnlySpan<byte> Spans { get; set; }

    /// <summary>How long others wait before they ask what became of it.</summary>
    public uint PatienceMs { get; set; }

    public bool Committed { get; set; }

    /// <summary>A Hold that stages its transaction: <see cref="Spans"/> has <see cref="StagedHolds"/>.</summary>
    public bool Stages { get; set; }

    /// <summary>A Decide whose <see cref="Transaction"/> is an id under which at most one commits.</summary>
    public readonly bool CommitsOnce => Kind == StepKind.Decide && Committed;
}
