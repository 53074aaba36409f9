using Kv.Protocol.V1;

namespace Kv.Protocol.Commands;

/// <summary>What a condition compares with, as a command says it.</summary>
public enum ExpectationKind : byte
{
    /// <summary>No condition.</summary>
    None = 0,

    Absent = 1,

    Value = 2,

    Revision = 3,
}

/// <summary>
/// One mutation of a command; its spans point into the entry. Fields that its kind has no use for are empty.
/// </summary>
public ref struct CommandMutation
{
    public MutationKind Kind { get; set; }

    /// <summary>Internal key; of a range its first key.</summary>
    public ReadOnlySpan<byte> Key { get; set; }

    /// <summary>What is put.</summary>
    public ReadOnlySpan<byte> Value { get; set; }

    public ExpectationKind Expected { get; set; }

    public ReadOnlySpan<byte> ExpectedValue { get; set; }

    public ulong ExpectedRevision { get; set; }

    /// <summary>End of a range, exclusive, an internal key above <see cref="Key"/>.</summary>
    public ReadOnlySpan<byte> End { get; set; }

    /// <summary>Of a sequence, not negative; or what is added.</summary>
    public long Number { get; set; }

    /// <summary>How long the value lives, from the entry's region time on.</summary>
    public ulong TtlMs { get; set; }

    /// <summary>Of a touch: a key with a lease gets an ordinary TTL, since no lease lasts so long.</summary>
    public bool EndsLease { get; set; }

    /// <summary>Region time at which a lease was seen to be over, unless renewed.</summary>
    public ulong LeaseEnd { get; set; }
}
