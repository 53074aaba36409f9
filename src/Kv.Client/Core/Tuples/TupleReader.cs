using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace Kv.Client.Core;

internal ref struct TupleReader(ReadOnlySpan<byte> key)
{
    private readonly ReadOnlySpan<byte> _key = key;
    private int _at;
    private int _valueAt;

    public List<object?> ReadAll()
    {
        var values = new List<object?>();
        while (_at < _key.Length)
        {
            _valueAt = _at;
            values.Add(Read(_key[_at++]));
        }

        return values;
    }

    private object? Read(byte code) => code switch
    {
        TupleCode.Null => null,
        TupleCode.Bytes => ReadEscaped(),
        TupleCode.Text => ReadEscaped() is var text && Utf8.IsValid(text)
            ? Encoding.UTF8.GetString(text)
            : throw Error("is not valid UTF-8"),
        >= TupleCode.Zero - 8 and <= TupleCode.Zero + 8 => ReadInteger(code - TupleCode.Zero),

        // FoundationDB's Python library writes 2^64 - 1 in this form, which names its length.
        TupleCode.Zero + 9 => Take(1)[0] == 8 ? ReadInteger(8) : throw Error("is an integer above 2^64 - 1"),
        TupleCode.Double => ReadDouble(),
        TupleCode.False => false,
        TupleCode.True => true,
        TupleCode.Guid => new Guid(Take(16), bigEndian: true),
        _ => throw Error($"has the unsupported type code 0x{code:x2}"),
    };

    private byte[] ReadEscaped()
    {
        var bytes = new List<byte>();
        while (Take(1)[0] is var one && (one != 0 || _key[_at..] is [TupleCode.Escape, ..]))
        {
            bytes.Add(one);
            _at += one == 0 ? 1 : 0;
        }

        return [.. bytes];
    }

    /// <param name="length">Its bytes, with its sign.</param>
    private object ReadInteger(int length)
    {
        ulong magnitude = 0;
        foreach (byte one in Take(Math.Abs(length)))
        {
            magnitude = (magnitude << 8) | (byte)(length < 0 ? ~one : one);
        }

        Int128 number = length < 0 ? -(Int128)magnitude : magnitude;
        if (number < long.MinValue)
        {
            throw Error("is an integer below -2^63");
        }

        return number > long.MaxValue ? magnitude : (object)(long)number;
    }

    private double ReadDouble()
    {
        ulong bits = BinaryPrimitives.ReadUInt64BigEndian(Take(sizeof(double)));
        return BitConverter.UInt64BitsToDouble(bits < TupleCode.SignBit ? ~bits : bits & ~TupleCode.SignBit);
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        _at += count;
        return _at <= _key.Length ? _key[(_at - count).._at] : throw Error("is truncated");
    }

    private readonly FormatException Error(string why) =>
        new($"the key {KeyText.Of(_key)} is not a tuple: the value at byte {_valueAt} {why}");
}
