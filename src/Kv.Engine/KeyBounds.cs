// Owns the key that stands for the end of a family, and the choice between two bounds.
namespace Kv.Engine;

internal static class KeyBounds
{
    /// <summary>Higher than any key that the layers above make.</summary>
    public static byte[] AfterLast { get; } = [.. Enumerable.Repeat((byte)0xFF, 32)];

    public static byte[] Lesser(byte[] one, byte[] other) => one.SequenceCompareTo(other) < 0 ? one : other;

    public static byte[] Greater(byte[] one, byte[] other) => one.SequenceCompareTo(other) < 0 ? other : one;
}
