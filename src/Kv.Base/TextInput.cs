using System.Globalization;
using System.Text;

namespace Kv.Base;

/// <summary>
/// The one reader for all files that the programs read as text: whatever people and their tools save comes out as
/// UTF-8. Known are UTF-8, UTF-16 and UTF-32, with a byte-order mark and without, and all of them packed with gzip.
/// What is no text is refused as <see cref="InvalidDataException"/>, whose message says what it is and goes on behind
/// the file's name: "is a ZIP archive …".
/// </summary>
public static class TextInput
{
    /// <summary>Enough to know a packed or binary file by, and the order of bytes of text without a mark.</summary>
    private const int HeadBytes = 512;

    /// <summary>The first character says most; pipes may give no more than a line at first.</summary>
    private const int HeadBytesMin = 4;

    private static readonly (byte[] Start, string Name)[] Refused =
    [
        ([0x50, 0x4b, 0x03, 0x04], "a ZIP archive or a spreadsheet; unpack it, or save the sheet as CSV"),
        ([0x28, 0xb5, 0x2f, 0xfd], "compressed with zstd, not gzip; decompress it first"),
        ([0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00], "compressed with xz, not gzip; decompress it first"),
        ([0x42, 0x5a, 0x68, 0x39, 0x31, 0x41], "compressed with bzip2, not gzip; decompress it first"),
    ];

    /// <summary>The byte-order mark in UTF-8.</summary>
    public static ReadOnlySpan<byte> Mark => [0xef, 0xbb, 0xbf];

    /// <summary>
    /// The text of <paramref name="input"/>, which stays the caller's, as UTF-8. A byte-order mark stays at its
    /// beginning (see <see cref="Mark"/>), so that plain UTF-8 comes byte for byte; malformed UTF-8 is left to the
    /// caller as well, who knows the line. Reading throws <see cref="InvalidDataException"/> where UTF-16 or gzip is
    /// damaged or cut short.
    /// </summary>
    public static Stream Open(Stream input) => Open(input, isPacked: false);

    /// <summary>Whether a text of <see cref="Open(Stream)"/> has the very bytes of its input.</summary>
    public static bool IsPlain(Stream text) => text is JoinedStream { IsUnpacked: false };

    /// <summary>
    /// The whole text in UTF-8, without a byte-order mark. A longer one is refused before it takes more memory.
    /// </summary>
    public static byte[] ReadAll(Stream input, int bytesMax)
    {
        using Stream text = Open(input);
        using var bytes = new MemoryStream();
        byte[] chunk = new byte[Math.Min(bytesMax, 64 * 1024) + 1];
        while (text.Read(chunk) is var count and > 0)
        {
            bytes.Write(chunk, 0, count);
            if (bytes.Length > bytesMax + Mark.Length)
            {
                break;
            }
        }

        byte[] all = bytes.ToArray();
        all = all.AsSpan().StartsWith(Mark) ? all[Mark.Length..] : all;
        return all.Length <= bytesMax
            ? all
            : throw new InvalidDataException(
                string.Create(CultureInfo.InvariantCulture, $"is longer than {bytesMax} bytes"));
    }

    /// <summary>
    /// The lines of a text, whatever ends them; malformed UTF-8 is refused by the number of its line.
    /// </summary>
    public static IReadOnlyList<string> ReadLines(Stream input, int bytesMax)
    {
        var strict = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);
        var lines = new List<string>();
        ReadOnlySpan<byte> rest = ReadAll(input, bytesMax);
        while (!rest.IsEmpty)
        {
            int end = rest.IndexOfAny((byte)'\n', (byte)'\r');
            ReadOnlySpan<byte> line = end < 0 ? rest : rest[..end];
            try
            {
                lines.Add(strict.GetString(line));
            }
            catch (DecoderFallbackException cause)
            {
                throw new InvalidDataException(NotUtf8(lines.Count + 1), cause);
            }

            int endBytes = end < 0 ? 0 : rest[end..].StartsWith("\r\n"u8) ? 2 : 1;
            rest = rest[(line.Length + endBytes)..];
        }

        return lines;
    }

    /// <summary>
    /// Why a text of <see cref="ReadAll"/> is malformed, in words that follow the file's name; null = it is not. Ask
    /// when a parser has failed: one that skips comments accepts any bytes in them.
    /// </summary>
    public static string? WhyNotUtf8(ReadOnlySpan<byte> text)
    {
        int line = 1;
        foreach (Range part in text.Split((byte)'\n'))
        {
            if (!System.Text.Unicode.Utf8.IsValid(text[part]))
            {
                return NotUtf8(line);
            }

            line++;
        }

        return null;
    }

    private static string NotUtf8(int line) => string.Create(
        CultureInfo.InvariantCulture, $"is not in UTF-8 or UTF-16 (line {line})");

    private static Stream Open(Stream input, bool isPacked)
    {
        byte[] buffer = new byte[HeadBytes];
        int length = ReadHead(input, buffer);
        ReadOnlySpan<byte> head = buffer.AsSpan(0, length);
        if (head.StartsWith((ReadOnlySpan<byte>)[0x1f, 0x8b]))
        {
            return isPacked
                ? throw new InvalidDataException("is compressed with gzip twice; decompress it first")
                : Open(new UnpackedStream(buffer.AsMemory(0, length), input), isPacked: true);
        }

        foreach ((byte[] start, string name) in Refused)
        {
            if (head.StartsWith(start))
            {
                throw new InvalidDataException("is " + name);
            }
        }

        var whole = new JoinedStream(buffer.AsMemory(0, length), input, tail: default);
        if (EncodingOf(head) is { } encoding)
        {
            return new TranscodedStream(whole, encoding);
        }

        return head.Contains((byte)0) ? throw new InvalidDataException("is not text: it contains NUL bytes") : whole;
    }

    private static int ReadHead(Stream input, byte[] buffer)
    {
        int length = 0;
        while (length < HeadBytesMin && input.Read(buffer, length, buffer.Length - length) is var count and > 0)
        {
            length += count;
        }

        return length;
    }

    // Null = UTF-8. Without a mark the first character tells: it is one of ASCII in every format that is read here.
    private static Encoding? EncodingOf(ReadOnlySpan<byte> head) => head switch
    {
        [0xff, 0xfe, 0, 0, ..] or [not 0, 0, 0, 0, ..] => Utf32(bigEndian: false),
        [0, 0, 0xfe, 0xff, ..] or [0, 0, 0, not 0, ..] => Utf32(bigEndian: true),
        [0xff, 0xfe, ..] or [not 0, 0, not 0, 0, ..] or [not 0, 0] => Utf16(bigEndian: false),
        [0xfe, 0xff, ..] or [0, not 0, 0, not 0, ..] or [0, not 0] => Utf16(bigEndian: true),
        _ => null,
    };

    private static UnicodeEncoding Utf16(bool bigEndian) =>
        new(bigEndian, byteOrderMark: false, throwOnInvalidBytes: true);

    private static UTF32Encoding Utf32(bool bigEndian) =>
        new(bigEndian, byteOrderMark: false, throwOnInvalidCharacters: true);
}
