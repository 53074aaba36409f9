// Owns the keys in aux of the outcomes of idempotency keys (Key law): the prefix of a generation, the internal key with
// 0xFF after each zero byte, two zero bytes, and the sequence. In each generation they order as the internal keys do,
// so a region's outcomes are one range there, and splits and merges move nothing.
using System.Buffers.Binary;

namespace Kv.Protocol;

public static class OutcomeKeys
{
    public const int GenerationCount = 2;

    private const byte FirstPrefix = 0x10;
    private const byte AfterZero = 0xFF;
    private const int SuffixBytes = 2 + sizeof(ulong);

    public static byte[] Of(int generation, ReadOnlySpan<byte> internalKey, ulong sequence)
    {
        byte[] key = Escape(generation, internalKey, SuffixBytes);
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(^sizeof(ulong)), sequence);
        return key;
    }

    /// <summary>The outcomes of one generation for the internal keys in [start, end).</summary>
    public static (byte[] Start, byte[] End) Range(int generation, byte[] start, byte[] end) =>
        (Escape(generation, start, 0), Escape(generation, end, 0));

    /// <summary>The same for all generations, in key order.</summary>
    public static (byte[] Start, byte[] End)[] Ranges(byte[] start, byte[] end) =>
        [Range(0, start, end), Range(1, start, end)];

    private static byte[] Escape(int generation, ReadOnlySpan<byte> key, int suffixBytes)
    {
        byte[] escaped = new byte[1 + key.Length + key.Count((byte)0) + suffixBytes];
        escaped[0] = (byte)(FirstPrefix + generation);
        int length = 1;
        foreach (byte next in key)
        {
            escaped[length++] = next;
            if (next == 0)
            {
                escaped[length++] = AfterZero;
            }
        }

        return escaped;
    }
}
