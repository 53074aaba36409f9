using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Kv.Protocol;

namespace Kv.Ctl.Transfer;

/// <summary>Makes strings of a row's parts. One that no value can be is rejected before it takes memory.</summary>
internal static class BoundedText
{
    /// <summary>The longest value in hexadecimal, with its prefix.</summary>
    private const int LengthMax = (2 * Limits.ValueBytesCeiling) + 2;

    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    public static bool Fits(long length) => length <= LengthMax;

    /// <exception cref="FormatException">The text is too long.</exception>
    /// <exception cref="DecoderFallbackException">The text is not UTF-8.</exception>
    public static string Of(ReadOnlySpan<byte> text) =>
        Fits(text.Length) ? StrictUtf8.GetString(text) : throw TooLong();

    /// <summary>The string or the property's name at which the reader stands.</summary>
    /// <exception cref="FormatException">The string is too long.</exception>
    public static string Of(ref Utf8JsonReader reader) =>
        Fits(reader.ValueSpan.Length) || Fits(UnescapedLengthOf(reader.ValueSpan))
            ? reader.GetString()!
            : throw TooLong();

    /// <summary>The same in UTF-8. A string without escapes is only copied.</summary>
    public static byte[] Utf8Of(ref Utf8JsonReader reader) =>
        !reader.ValueIsEscaped && Fits(reader.ValueSpan.Length) && Utf8.IsValid(reader.ValueSpan)
            ? reader.ValueSpan.ToArray()
            : StrictUtf8.GetBytes(Of(ref reader));

    public static FormatException TooLong() =>
        new($"it has a text that is longer than the longest value, which has {Limits.ValueBytesCeiling} bytes");

    /// <summary>Each escape counts as one.</summary>
    private static int UnescapedLengthOf(ReadOnlySpan<byte> escaped)
    {
        int length = 0;
        while (escaped.IndexOf((byte)'\\') is >= 0 and var at)
        {
            length += at + 1;
            escaped = escaped[(at + (escaped[at + 1] == 'u' ? 6 : 2))..];
        }

        return length + escaped.Length;
    }
}
