// Owns the key that stands for the end of a family.
namespace Kv.Engine.RocksDb;

internal static class KeyBounds
{
    /// <summary>Higher than any key that the layers above make.</summary>
    public static byte[] AfterLast { get; } = [.. Enumerable.Repeat((byte)0xFF, 32)];
}
