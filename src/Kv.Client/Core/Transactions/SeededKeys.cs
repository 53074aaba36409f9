using Google.Protobuf;

namespace Kv.Client.Core;

/// <summary>
/// Compares keys that a gateway's caller has chosen. Their own hash code has no seed, so they could collide.
/// </summary>
internal sealed class SeededKeys : IEqualityComparer<ByteString>
{
    public static readonly SeededKeys Comparer = new();

    public bool Equals(ByteString? x, ByteString? y) => x == y;

    public int GetHashCode(ByteString obj)
    {
        var hash = new HashCode();
        hash.AddBytes(obj.Span);
        return hash.ToHashCode();
    }
}
