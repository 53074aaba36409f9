using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// The condition of a conditional write: the key is absent, has a value, or has a revision. The default value is
/// rejected. Its bytes must not change until the operation has returned its task.
/// </summary>
public readonly struct KvExpectation : IEquatable<KvExpectation>
{
    private readonly Kind _kind;
    private readonly ReadOnlyMemory<byte> _value;
    private readonly ulong _revision;

    private KvExpectation(Kind kind, ReadOnlyMemory<byte> value, ulong revision)
    {
        _kind = kind;
        _value = value;
        _revision = revision;
    }

    private enum Kind : byte
    {
        Nothing = 0,
        Absent = 1,
        Value = 2,
        Revision = 3,
    }

    /// <summary>Gets the condition that the key does not exist.</summary>
    public static KvExpectation Absent => new(Kind.Absent, default, 0);

    /// <summary>Creates the condition that the key exists and has a value.</summary>
    /// <param name="value">The expected value, which may be empty.</param>
    /// <returns>The condition.</returns>
    public static KvExpectation Value(KvBytes value) => new(Kind.Value, value.NotNull(), 0);

    /// <summary>
    /// Creates the condition that the key exists and has a revision. Unlike a value, a revision never repeats, which
    /// avoids the ABA problem.
    /// </summary>
    /// <param name="revision">The revision from a read or a receipt.</param>
    /// <returns>The condition.</returns>
    public static KvExpectation Revision(ulong revision) => new(Kind.Revision, default, revision);

    /// <inheritdoc/>
    public bool Equals(KvExpectation other) =>
        _kind == other._kind && _revision == other._revision && _value.Span.SequenceEqual(other._value.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is KvExpectation other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(_kind, _revision, _value.Length);

    /// <summary>Tests whether two conditions are equal.</summary>
    public static bool operator ==(KvExpectation left, KvExpectation right) => left.Equals(right);

    /// <summary>Tests whether two conditions differ.</summary>
    public static bool operator !=(KvExpectation left, KvExpectation right) => !left.Equals(right);

    internal Expectation ToMessage() => _kind switch
    {
        Kind.Absent => new Expectation { Absent = true },
        Kind.Value => new Expectation { Value = ByteString.CopyFrom(_value.Span) },
        Kind.Revision => new Expectation { Revision = _revision },
        _ => new Expectation(),
    };
}
