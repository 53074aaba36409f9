using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// A key or value, given as bytes or as text, which is stored as UTF-8: <c>Prefix = "user/"</c>. Bytes are not copied.
/// Null is rejected as a key or value. It is an open bound of a range, and as a prefix it matches all keys.
/// </summary>
public readonly struct KvBytes : IEquatable<KvBytes>
{
    private readonly bool _isNull;

    /// <summary>Wraps bytes without copying them.</summary>
    /// <param name="memory">The bytes, which must not change while they are in use.</param>
    public KvBytes(ReadOnlyMemory<byte> memory) => Memory = memory;

    /// <summary>Wraps a part of an array without copying it.</summary>
    /// <param name="array">The bytes, which must not change while they are in use.</param>
    /// <param name="start">The index of the first byte.</param>
    /// <param name="length">The number of bytes.</param>
    public KvBytes(byte[]? array, int start, int length) => Memory = new ReadOnlyMemory<byte>(array, start, length);

    private KvBytes(ReadOnlyMemory<byte> memory, bool isNull)
    {
        Memory = isNull ? NullBound.Memory : memory;
        _isNull = isNull;
    }

    /// <summary>Gets the bytes.</summary>
    public ReadOnlyMemory<byte> Memory { get; }

    /// <summary>Gets the bytes as a span.</summary>
    public ReadOnlySpan<byte> Span => Memory.Span;

    /// <summary>Gets the number of bytes.</summary>
    public int Length => Memory.Length;

    /// <summary>Gets whether there are no bytes.</summary>
    public bool IsEmpty => Memory.IsEmpty;

    /// <summary>Wraps bytes without copying them.</summary>
    public static implicit operator KvBytes(ReadOnlyMemory<byte> memory) => new(memory);

    /// <summary>Wraps bytes without copying them.</summary>
    public static implicit operator KvBytes(Memory<byte> memory) => new(memory);

    /// <summary>Wraps bytes without copying them.</summary>
    public static implicit operator KvBytes(ArraySegment<byte> segment) => new(segment);

    /// <summary>Wraps an array without copying it; null is empty.</summary>
    public static implicit operator KvBytes(byte[]? array) => new(array, array is null);

    /// <summary>Encodes text as UTF-8; null is empty.</summary>
    /// <exception cref="KvInvalidRequestException">The text is not valid UTF-16.</exception>
    public static implicit operator KvBytes(string? text) => new(TextBytes.Of(text ?? "", "text"), text is null);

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

    internal ReadOnlyMemory<byte> ThrowIfNull(string? name) => _isNull ? throw new ArgumentNullException(name) : Memory;
}
