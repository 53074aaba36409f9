using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Kv.Recovery.Text;

/// <summary>
/// Keys and values as text. Read: <c>0x…</c> is hexadecimal, <c>b64:…</c> is base64, <c>text:…</c> is the text behind
/// the colon, all else is itself, in UTF-8. Written: text where it is readable, <c>text:…</c> where plain text would be
/// read as something else (another form, an option, standard input, nothing at all) or begins with a blank, and
/// <c>0x…</c>
/// otherwise: also for text that ends with a blank, which nobody sees on a line. Whatever <see cref="Format"/> returns,
/// <see cref="Parse"/> turns into the same bytes.
/// </summary>
internal static class ByteText
{
    public const string HexPrefix = "0x";
    public const string Base64Prefix = "b64:";
    public const string TextPrefix = "text:";

    /// <summary>How JSON for programs names what its strings are; see <see cref="JsonEncodingOf"/>.</summary>
    public const string TextEncoding = "text";
    public const string HexEncoding = "hex";
    public const string Base64Encoding = "base64";

    private static readonly UTF8Encoding StrictUtf8 = new(
        encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>
    /// Throws <see cref="FormatException"/> with a one-line message when <paramref name="text"/> is none of the forms.
    /// </summary>
    public static byte[] Parse(string text)
    {
        if (text.StartsWith(HexPrefix, StringComparison.Ordinal))
        {
            return ParseHex(text);
        }

        if (text.StartsWith(Base64Prefix, StringComparison.Ordinal))
        {
            return ParseBase64(text);
        }

        return ToBytes(text.StartsWith(TextPrefix, StringComparison.Ordinal) ? text[TextPrefix.Length..] : text);
    }

    /// <summary>Whether <see cref="Parse"/> takes the text for one of the forms, and not for itself.</summary>
    public static bool HasForm(ReadOnlySpan<byte> text) =>
        text.StartsWith("0x"u8) || text.StartsWith("b64:"u8) || text.StartsWith("text:"u8);

    /// <summary>The text itself in UTF-8, whatever it looks like.</summary>
    public static byte[] ToBytes(string text)
    {
        try
        {
            return StrictUtf8.GetBytes(text);
        }
        catch (EncoderFallbackException cause)
        {
            throw new FormatException(
                "the text holds half a character (an unpaired surrogate); write such bytes as 0x…", cause);
        }
    }

    /// <summary>The most readable form of <paramref name="bytes"/> that reads back as exactly them.</summary>
    public static string Format(ReadOnlySpan<byte> bytes, TextCarrier carrier = TextCarrier.Line)
    {
        var text = new ArrayBufferWriter<byte>(bytes.Length + TextPrefix.Length);
        Write(text, bytes, carrier);
        return Encoding.UTF8.GetString(text.WrittenSpan);
    }

    /// <summary>Writes what <see cref="Format"/> returns, in UTF-8.</summary>
    public static void Write(IBufferWriter<byte> output, ReadOnlySpan<byte> bytes, TextCarrier carrier)
    {
        if (!IsReadable(bytes, carrier))
        {
            output.Write(ToHex(bytes));
            return;
        }

        output.Write(NeedsPrefix(bytes) ? "text:"u8 : []);
        output.Write(bytes);
    }

    /// <summary>
    /// In JSON for programs, text is itself, and other bytes are <c>0x…</c>. Where the string alone could be either,
    /// this says which; else it is null.
    /// </summary>
    public static string? JsonEncodingOf(ReadOnlySpan<byte> bytes) =>
        !IsReadable(bytes, TextCarrier.Json) ? HexEncoding : HasForm(bytes) ? TextEncoding : null;

    /// <summary>The string that JSON for programs has for the bytes, in UTF-8.</summary>
    public static ReadOnlySpan<byte> InJson(ReadOnlySpan<byte> bytes, string? encoding) =>
        encoding == HexEncoding ? ToHex(bytes) : bytes;

    private static byte[] ToHex(ReadOnlySpan<byte> bytes)
    {
        byte[] text = GC.AllocateUninitializedArray<byte>(HexPrefix.Length + (2 * bytes.Length));
        "0x"u8.CopyTo(text);
        Convert.TryToHexStringLower(bytes, text.AsSpan(HexPrefix.Length), out _);
        return text;
    }

    private static byte[] ParseHex(string text)
    {
        try
        {
            return Convert.FromHexString(text.AsSpan(HexPrefix.Length));
        }
        catch (FormatException cause)
        {
            throw new FormatException(
                $"'{Shorten(text)}' starts with 0x but is not pairs of hexadecimal digits; write "
                    + $"text:{Shorten(text)} to mean the text itself",
                cause);
        }
    }

    private static byte[] ParseBase64(string text)
    {
        ReadOnlySpan<char> digits = text.AsSpan(Base64Prefix.Length);
        byte[] bytes = new byte[Base64.GetMaxDecodedFromUtf8Length(digits.Length)];
        if (!Base64.IsValid(digits) || !Convert.TryFromBase64Chars(digits, bytes, out int length))
        {
            throw new FormatException(
                $"'{Shorten(text)}' starts with b64: but is not base64; write text:{Shorten(text)} to mean the "
                    + "text itself");
        }

        return bytes[..length];
    }

    private static bool IsReadable(ReadOnlySpan<byte> bytes, TextCarrier carrier) => carrier switch
    {
        TextCarrier.Json => !bytes.Contains((byte)0) && Utf8.IsValid(bytes),
        TextCarrier.Line => bytes is not [.., (byte)' '] && IsVisible(bytes),
        _ => throw new ArgumentOutOfRangeException(nameof(carrier)),
    };

    private static bool IsVisible(ReadOnlySpan<byte> text)
    {
        while (text.IndexOfAnyExceptInRange((byte)' ', (byte)'~') is >= 0 and int at)
        {
            if (Rune.DecodeFromUtf8(text[at..], out Rune rune, out int length) != OperationStatus.Done
                || !IsVisible(rune))
            {
                return false;
            }

            text = text[(at + length)..];
        }

        return true;
    }

    // Blanks other than the space, and characters that only steer, look like nothing and do not survive a copy by
    // mouse.
    private static bool IsVisible(Rune rune) => Rune.GetUnicodeCategory(rune) switch
    {
        UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.Surrogate or UnicodeCategory.PrivateUse
            or UnicodeCategory.OtherNotAssigned or UnicodeCategory.LineSeparator
            or UnicodeCategory.ParagraphSeparator => false,
        UnicodeCategory.SpaceSeparator => rune.Value == ' ',
        _ => true,
    };

    /// <summary>The text is valid UTF-8.</summary>
    private static bool NeedsPrefix(ReadOnlySpan<byte> text)
    {
        Rune.DecodeFromUtf8(text, out Rune first, out _);
        Rune.DecodeLastFromUtf8(text, out Rune last, out _);
        return text.IsEmpty
            || (text[0] == '-' && !IsNegativeNumber(text))
            || Rune.IsWhiteSpace(first)
            || Rune.IsWhiteSpace(last)
            || HasForm(text);
    }

    /// <summary>No option begins with a digit, so a command line takes such a text as it is.</summary>
    private static bool IsNegativeNumber(ReadOnlySpan<byte> text) =>
        text is [(byte)'-', >= (byte)'0' and <= (byte)'9', ..]
        && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _);

    private static string Shorten(string text) => text.Length <= 40 ? text : text[..40] + "…";
}
