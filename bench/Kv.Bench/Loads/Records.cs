using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Kv.Base;

namespace Kv.Bench.Loads;

/// <summary>The keys and values of a load. Every value carries its key and a checksum.</summary>
/// <param name="LoadedCount">Records 0 to this count are written before the run; higher ones are inserts.</param>
/// <param name="ValueBytes">At least <see cref="ValueBytesMin"/>.</param>
internal sealed record Records(int LoadedCount, int ValueBytes)
{
    public const int KeyBytes = 16;
    public const int ValueBytesMin = 28;

    /// <summary>2^64 divided by the golden ratio: consecutive multiples lie far apart.</summary>
    private const ulong InsertStride = 0x9E3779B97F4A7C15;

    /// <summary>Where the first key of this share stands when the key space is cut into so many equal ones.</summary>
    public static byte[] PlaceOf(int number, int shares)
    {
        byte[] place = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(place, Position(number, shares));
        return place;
    }

    /// <summary>Loaded keys are evenly spaced, in the order of their numbers. Inserts fall between them.</summary>
    public byte[] KeyOf(int number)
    {
        byte[] key = new byte[KeyBytes];
        BinaryPrimitives.WriteUInt64BigEndian(
            key, number < LoadedCount ? Position(number, LoadedCount) : unchecked((ulong)number * InsertStride));
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(8), number);
        return key;
    }

    /// <summary>An incompressible value.</summary>
    public byte[] ValueOf(int number, ulong salt)
    {
        byte[] value = new byte[ValueBytes];
        KeyOf(number).CopyTo(value, 0);
        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(16), salt);
        var random = new DeterministicRandom(salt + 1);
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(value.AsSpan(ValueBytesMin)))
        {
            word = random.NextUInt64();
        }

        BinaryPrimitives.WriteUInt32LittleEndian(value.AsSpan(24), Crc32C.Compute(value.AsSpan(ValueBytesMin)));
        return value;
    }

    /// <exception cref="InvalidOperationException">The value was not written for this key.</exception>
    public void Check(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (value.Length != ValueBytes
            || !value[..KeyBytes].SequenceEqual(key)
            || Crc32C.Compute(value[ValueBytesMin..]) != BinaryPrimitives.ReadUInt32LittleEndian(value[24..]))
        {
            throw new InvalidOperationException($"the value of key {Convert.ToHexString(key)} is not what was written");
        }
    }

    private static ulong Position(int number, int shares) => (ulong)((UInt128)number * ulong.MaxValue / (ulong)shares);
}
