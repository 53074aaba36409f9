using System.Buffers.Binary;
using System.Globalization;

namespace Kv.Client.Core;

internal static class TupleWriter
{
    /// <summary>.NET's own NaN is negative, unlike that of Python and JavaScript.</summary>
    private const ulong NotANumber = 0x7FF8_0000_0000_0000;

    public static byte[] Write(object?[] values)
    {
        var key = new List<byte>();
        for (int i = 0; i < values.Length; i++)
        {
            if (!TryWrite(key, Reduce(values[i])))
            {
                throw new ArgumentException(
                    $"value {i} of the tuple is a {values[i]!.GetType().Name}; a tuple takes null, bytes, strings, "
                        + "integers, doubles, booleans, GUIDs, enums, times, dates and durations",
                    nameof(values));
            }
        }

        return [.. key];
    }

    /// <summary>FoundationDB's encoding has no types for enums and times, so they become integers.</summary>
    private static object? Reduce(object? value) => value switch
    {
        Enum named => Convert.ChangeType(named, named.GetTypeCode(), CultureInfo.InvariantCulture),
        DateTime { Kind: DateTimeKind.Unspecified } => throw new ArgumentException(
            "a DateTime in a tuple has no time zone; use DateTime.SpecifyKind, a DateTimeOffset or a DateOnly"),
        DateTime time => UnixMicroseconds(time.ToUniversalTime()),
        DateTimeOffset time => UnixMicroseconds(time.UtcDateTime),
        DateOnly day => UnixMicroseconds(day.ToDateTime(TimeOnly.MinValue)),
        TimeOnly time => time.Ticks / TimeSpan.TicksPerMicrosecond,
        TimeSpan duration => duration.Ticks / TimeSpan.TicksPerMicrosecond,
        _ => value,
    };

    private static long UnixMicroseconds(DateTime utc) =>
        (utc.Ticks / TimeSpan.TicksPerMicrosecond) - (DateTime.UnixEpoch.Ticks / TimeSpan.TicksPerMicrosecond);

    private static bool TryWrite(List<byte> key, object? value)
    {
        if (BytesOf(value) is { } bytes)
        {
            WriteEscaped(key, TupleCode.Bytes, bytes.Span);
            return true;
        }

        switch (value)
        {
            case null:
                key.Add(TupleCode.Null);
                return true;
            case string text:
                WriteEscaped(key, TupleCode.Text, TextBytes.Of(text, "values"));
                return true;
            case sbyte or byte or short or ushort or int or uint or long:
                WriteInteger(key, Convert.ToInt64(value, CultureInfo.InvariantCulture));
                return true;
            case ulong large:
                WriteInteger(key, large);
                return true;
            case double number:
                // Negative numbers sort in the reverse order of their bits, and before the others.
                ulong bits = double.IsNaN(number) ? NotANumber : BitConverter.DoubleToUInt64Bits(number);
                WriteNumber(key, TupleCode.Double, bits < TupleCode.SignBit ? bits | TupleCode.SignBit : ~bits, 8);
                return true;
            case bool flag:
                key.Add(flag ? TupleCode.True : TupleCode.False);
                return true;
            case Guid id:
                key.Add(TupleCode.Guid);
                key.AddRange(id.ToByteArray(bigEndian: true));
                return true;
            default:
                return false;
        }
    }

    private static KvBytes? BytesOf(object? value) => value switch
    {
        KvBytes bytes => bytes,
        byte[] array => new KvBytes(array),
        ReadOnlyMemory<byte> memory => new KvBytes(memory),
        Memory<byte> memory => new KvBytes(memory),
        ArraySegment<byte> segment => new KvBytes(segment),
        _ => default(KvBytes?),
    };

    private static void WriteEscaped(List<byte> key, byte code, ReadOnlySpan<byte> bytes)
    {
        key.Add(code);
        foreach (byte one in bytes)
        {
            key.Add(one);
            if (one == 0)
            {
                key.Add(TupleCode.Escape);
            }
        }

        key.Add(0);
    }

    /// <summary>A negative integer is the complement of its magnitude.</summary>
    private static void WriteInteger(List<byte> key, Int128 number)
    {
        ulong magnitude = (ulong)Int128.Abs(number);
        int length = (71 - (int)ulong.LeadingZeroCount(magnitude)) / 8;
        bool isNegative = number < 0;
        WriteNumber(
            key, (byte)(TupleCode.Zero + (isNegative ? -length : length)), isNegative ? ~magnitude : magnitude, length);
    }

    private static void WriteNumber(List<byte> key, byte code, ulong bits, int length)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, bits);
        key.Add(code);
        key.AddRange(bytes[^length..]);
    }
}
