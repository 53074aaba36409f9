using System.Buffers;
using System.Text;

namespace Kv.Protocol;

/// <summary>How the value of a lock, a ticket or a registration ends. Other keys with a lease are data.</summary>
public static class LockMarks
{
    public const string Start = " #";
    public const int Digits = 16;

    private static readonly SearchValues<byte> HexDigits = SearchValues.Create("0123456789abcdefABCDEF"u8);

    public static bool HasMark(ReadOnlySpan<byte> value) =>
        value.Length >= Start.Length + Digits
        && Ascii.Equals(value[..^Digits][^Start.Length..], Start)
        && !value[^Digits..].ContainsAnyExcept(HexDigits);
}
