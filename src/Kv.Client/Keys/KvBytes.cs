using System.Text;
using Google.Protobuf;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// A key or value, given as bytes or as text, which is stored as UTF-8: <c>Prefix = "user/"</c>. Bytes are not copied.
/// A null string or array, and the default value, are null. Null is rejected as a key and as a value. In a read, a null
/// bound is open and a null prefix matches all keys.
/// </summary>
public readonly struct KvBytes : IEquatable<KvBytes>
{
    private readonly Source _source;

    /// <summary>Wraps bytes without copying them.</summary>
    /// <param name="memory">The bytes, which must not change while they are in use.</param>
    public KvBytes(ReadOnlyMemory<byte> memory)
        : this(memory, Source.Bytes)
    {
    }

    /// <summary>Wraps a part of an array without copying it.</summary>
    /// <param name="array">The bytes, which must not change while they are in use.</param>
    /// <param name="start">The index of the first byte.</param>
    /// <param name="length">The number of bytes.</param>
    public KvBytes(byte[]? array, int start, int length)
        : this(new ReadOnlyMemory<byte>(array, start, length), array is null ? Source.Null : Source.Bytes)
    {
    }

    private KvBytes(ReadOnlyMemory<byte> memory, Source source)
    {
        Memory = memory;
        _source = source;
    }

    private enum Source : byte
    {
        Null = 0,

        /// <summary>The caller's memory, which may change after a call.</summary>
        Bytes = 1,

        /// <summary>Encoded here or handed over, so nobody changes the bytes.</summary>
        Frozen = 2,
    }

    /// <summary>Gets the bytes.</summary>
    public ReadOnlyMemory<byte> Memory { get; }

    /// <summary>Gets the bytes as a span.</summary>
    public ReadOnlySpan<byte> Span => Memory.Span;

    /// <summary>Gets the number of bytes.</summary>
    public int Length => Memory.Length;

    /// <summary>Gets whether there are no bytes.</summary>
    public bool IsEmpty => Memory.IsEmpty;

    /// <summary>The side of a range that its caller has named as open. No other value refers to this memory.</summary>
    internal static KvBytes Open { get; } = new(new byte[1].AsMemory(0, 0));

    internal bool IsNull => _source == Source.Null;

    internal bool IsOpen => Memory.Equals(Open.Memory);

    /// <summary>Wraps bytes without copying them.</summary>
    public static implicit operator KvBytes(ReadOnlyMemory<byte> memory) => new(memory);

    /// <summary>Wraps bytes without copying them.</summary>
    public static implicit operator KvBytes(Memory<byte> memory) => new(memory);

    /// <summary>Wraps bytes without copying them.</summary>
    public static implicit operator KvBytes(ArraySegment<byte> segment) => new(segment);

    /// <summary>Wraps an array without copying it.</summary>
    public static implicit operator KvBytes(byte[]? array) => array is null ? default : new(array, Source.Bytes);

    /// <summary>Encodes text as UTF-8.</summary>
    /// <exception cref="KvInvalidRequestException">The text is not valid UTF-16.</exception>
    public static implicit operator KvBytes(string? text) =>
        text is null ? default : new(TextBytes.Of(text, nameof(text)), Source.Frozen);

    /// <summary>Returns the wrapped bytes.</summary>
    public static implicit operator ReadOnlyMemory<byte>(KvBytes bytes) => bytes.Memory;

    /// <summary>Tests whether two values have the same bytes.</summary>
    public static bool operator ==(KvBytes left, KvBytes right) => left.Equals(right);

    /// <summary>Tests whether two values have different bytes.</summary>
    public static bool operator !=(KvBytes left, KvBytes right) => !left.Equals(right);

    /// <summary>Slices the bytes without copying them.</summary>
    /// <param name="start">The index of the first byte.</param>
    /// <returns>The slice.</returns>
    public ReadOnlyMemory<byte> Slice(int start) => Memory[start..];

    /// <summary>Slices the bytes without copying them.</summary>
    /// <param name="start">The index of the first byte.</param>
    /// <param name="length">The number of bytes.</param>
    /// <returns>The slice.</returns>
    public ReadOnlyMemory<byte> Slice(int start, int length) => Memory.Slice(start, length);

    /// <summary>Copies the bytes.</summary>
    /// <returns>A new array.</returns>
    public byte[] ToArray() => Memory.ToArray();

    /// <inheritdoc/>
    public bool Equals(KvBytes other) => Span.SequenceEqual(other.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is KvBytes other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Span);
        return hash.ToHashCode();
    }

    /// <summary>Decodes the bytes as UTF-8. Invalid bytes become U+FFFD.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => Encoding.UTF8.GetString(Span);

    /// <summary>Saves a write its copy. The bytes must never change afterwards.</summary>
    internal static KvBytes Frozen(ReadOnlyMemory<byte> memory) => new(memory, Source.Frozen);

    internal ReadOnlyMemory<byte> ThrowIfNull(string? name) => IsNull ? throw new ArgumentNullException(name) : Memory;

    /// <summary>Bytes that stay as they are, for a message.</summary>
    internal ByteString Freeze(string? name) =>
        _source == Source.Frozen
            ? UnsafeByteOperations.UnsafeWrap(Memory)
            : ByteString.CopyFrom(ThrowIfNull(name).Span);
}
