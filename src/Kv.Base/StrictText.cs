using System.Text;

namespace Kv.Base;

/// <summary>
/// Decodes the text files of users: UTF-8, or UTF-16 with a byte-order mark. <see cref="StreamReader"/> cannot do it,
/// since it replaces invalid bytes once it has detected a mark.
/// </summary>
public static class StrictText
{
    /// <summary>Continues an error after the file's name.</summary>
    public const string Invalid = "is not valid UTF-8, or UTF-16 with a byte-order mark";

    /// <summary>The encoding of a text that begins with these two bytes. It throws at invalid bytes.</summary>
    public static Encoding EncodingOf(ReadOnlySpan<byte> start) => start is [0xff, 0xfe, ..] or [0xfe, 0xff, ..]
        ? new UnicodeEncoding(bigEndian: start[0] == 0xfe, byteOrderMark: false, throwOnInvalidBytes: true)
        : new UTF8Encoding(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The whole text, without its byte-order mark.</summary>
    /// <exception cref="InvalidDataException">Its message continues the file's name, and quotes no content.</exception>
    public static string Read(Stream input, int bytesMax)
    {
        using var whole = new MemoryStream();
        byte[] chunk = new byte[4096];
        while (input.Read(chunk) is var count and > 0)
        {
            whole.Write(chunk, 0, count);
            if (whole.Length > bytesMax)
            {
                throw new InvalidDataException($"is longer than {bytesMax} bytes");
            }
        }

        ReadOnlySpan<byte> bytes = whole.GetBuffer().AsSpan(0, (int)whole.Length);
        Encoding encoding = EncodingOf(bytes);
        try
        {
            // UTF-16 without a mark may be valid UTF-8, with a NUL beside each letter.
            string text = encoding.GetString(bytes).TrimStart('\ufeff');
            return text.Contains('\0') ? throw new InvalidDataException($"{Invalid}: it has NUL bytes") : text;
        }
        catch (DecoderFallbackException e)
        {
            bytes = bytes[..Math.Max(e.Index, 0)];
        }

        // Without the library's exception, which quotes the bytes: they may be part of a key.
        int line = Encoding.GetEncoding(encoding.CodePage).GetString(bytes).AsSpan().Count('\n') + 1;
        throw new InvalidDataException($"{Invalid} (line {line})");
    }

    /// <summary>The lines of a text, which end with LF, CR LF or CR.</summary>
    public static string[] Lines(string text) => text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None);
}
