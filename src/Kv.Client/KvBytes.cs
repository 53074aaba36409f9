using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// Bytes of a key, given as they are or as text, which is stored as UTF-8: <c>Prefix = "user/"</c>. It holds what it
/// was made from and copies nothing but text. Null is an open bound of a range, and is rejected as a key or value.
/// </summary>
public readonly struct KvBytes : IEquatable<KvBytes>
{
    private readonly bool _isNull;

    /// <summary>Holds <paramref name="memory"/>, which must not change while this is in use.</summary>
    public KvBytes(ReadOnlyMemory<byte> memory) => Memory = memory;

    private KvBytes(ReadOnlyMemory<byte> memory, bool isNull)
    {
        Memory = memory;
        _isNull = isNull;
    }

    /// <summary>The bytes.</summary>
    public ReadOnlyMemory<byte> Memory { get; }

    /// <summary>The bytes, to use now.</summary>
    public ReadOnlySpan<byte> Span => Memory.Span;

    /// <summary>How many bytes there are.</summary>
    public int Length => Memory.Length;

    /// <summary>Whether there is none.</summary>
    public bool IsEmpty => Memory.IsEmpty;

    /// <summary>The same bytes.</summary>
    public static implicit operator KvBytes(ReadOnlyMemory<byte> memory) => new(memory);

    /// <summary>The same bytes.</summary>
    public static implicit operator KvBytes(Memory<byte> memory) => new(memory);

    /// <summary>The same bytes.</summary>
    public static implicit operator KvBytes(ArraySegment<byte> segment) => new(segment);

    /// <summary>The same bytes; null is none.</summary>
    public static implicit operator KvBytes(byte[]? array) => new(array, array is null);

    /// <summary>The text as UTF-8; null is no bytes. Throws <see cref="KvInvalidRequestException"/> for text that is no
    /// valid UTF-16.</summary>
    public static implicit operator KvBytes(string? text) => new(TextBytes.Of(text ?? "", "text"), text is null);

    /// <summary>The bytes.</summary>
    public static implicit operator ReadOnlyMemory<byte>(KvBytes bytes) => bytes.Memory;

    /// <summary>Whether both hold the same bytes.</summary>
    public static bool operator ==(KvBytes left, KvBytes right) => left.Equals(right);

    /// <summary>Whether they hold different bytes.</summary>
    public static bool operator !=(KvBytes left, KvBytes right) => !left.Equals(right);

    /// <summary>The bytes from <paramref name="start"/> on.</summary>
    public ReadOnlyMemory<byte> Slice(int start) => Memory[start..];

    /// <summary><paramref name="length"/> bytes from <paramref name="start"/> on.</summary>
    public ReadOnlyMemory<byte> Slice(int start, int length) => Memory.Slice(start, length);

    /// <summary>A copy of the bytes.</summary>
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

    /// <summary>The bytes as UTF-8 text; what is not UTF-8 becomes U+FFFD.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Span);

    internal ReadOnlyMemory<byte> ThrowIfNull(string? name) => _isNull ? throw new ArgumentNullException(name) : Memory;
}
