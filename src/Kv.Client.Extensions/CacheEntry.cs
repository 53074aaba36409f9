// Owns the form of a cache entry: 1 byte of version, 8 of the time it ends at the latest, 8 of the sliding time, 8 of
// the time it ends unless it is used; little-endian ticks of UTC, 0 = none. The value follows.
using System.Buffers.Binary;

namespace Kv.Client.Extensions;

internal readonly record struct CacheEntry(long AbsoluteTicks, long SlidingTicks, long EndsAtTicks)
{
    public const int HeaderBytes = 25;

    private const byte Version = 1;

    /// <summary>Null when the bytes are none of this form.</summary>
    public static CacheEntry? Read(ReadOnlySpan<byte> bytes) => bytes.Length < HeaderBytes || bytes[0] != Version
        ? null
        : new CacheEntry(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[9..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[17..]));

    /// <summary>The entry as used now.</summary>
    public CacheEntry UsedAt(long nowTicks)
    {
        long ends = SlidingTicks == 0 ? AbsoluteTicks : nowTicks + SlidingTicks;
        return this with { EndsAtTicks = AbsoluteTicks == 0 ? ends : Math.Min(ends, AbsoluteTicks) };
    }

    public bool IsOver(long nowTicks) => EndsAtTicks <= nowTicks;

    /// <summary>
    /// Whether a use now has to be written. One that extends the entry by at most a thousandth of its sliding time is
    /// not, so that a busy entry is not written again by every read.
    /// </summary>
    public bool HasToBeRenewed(long nowTicks) => UsedAt(nowTicks).EndsAtTicks - EndsAtTicks > SlidingTicks / 1_000;

    public byte[] Write(ReadOnlySpan<byte> value)
    {
        byte[] bytes = new byte[HeaderBytes + value.Length];
        bytes[0] = Version;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), AbsoluteTicks);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), SlidingTicks);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(17), EndsAtTicks);
        value.CopyTo(bytes.AsSpan(HeaderBytes));
        return bytes;
    }
}
