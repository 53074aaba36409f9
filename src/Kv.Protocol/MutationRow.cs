using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>The fields of a mutation besides its kind and key.</summary>
[Flags]
public enum MutationFields
{
    None = 0,
    Value = 1,
    Expected = 2,
    EndKey = 4,
    Number = 8,
    TtlMs = 16,
}

/// <summary>The rules of one kind of mutation.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Fields">Those that it takes. Setting another one is an error.</param>
/// <param name="EntryVersion">The first version of commands that has it.</param>
public sealed record MutationRow(MutationKind Kind, MutationFields Fields, byte EntryVersion)
{
    /// <summary>In metrics.</summary>
    public string Name { get; } = RequestNames.Of(Kind);

    /// <summary>What its caller needs on the key or range.</summary>
    public AccessRight Right { get; init; } = AccessRight.Write;

    public bool IsInTransactions { get; init; }

    /// <summary>It only deletes, so it passes a full disk and a lowered limit of keys.</summary>
    public bool Deletes { get; init; }

    /// <summary>Apply reads the key's stored value.</summary>
    public bool ReadsValue { get => field || ReturnsValue || RewritesValue; init; }

    /// <summary>The response may have the stored value.</summary>
    public bool ReturnsValue { get; init; }

    /// <summary>Apply writes the stored value again.</summary>
    public bool RewritesValue { get; init; }

    public bool IsPlain => EntryVersion == EntryCodec.PlainVersion;

    public bool Takes(MutationFields field) => (Fields & field) != MutationFields.None;
}
