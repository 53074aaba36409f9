using System.Buffers;
using System.Text;
using Kv.Os;

namespace Kv.Ctl.Text;

/// <summary>
/// Keeps arguments that are not UTF-8. The runtime replaces each invalid byte by U+FFFD, so different arguments would
/// become equal. Here such a byte b becomes the unpaired surrogate U+DC00 + b, as in Python's PEP 383.
/// </summary>
internal static class ArgumentBytes
{
    private const int Escape = 0xDC00;

    /// <summary>The arguments of this process, with the bytes that the runtime has replaced.</summary>
    public static string[] Restore(string[] args) =>
        args.Any(static arg => arg.Contains('\uFFFD', StringComparison.Ordinal))
        && ThisSystem.Processes.ReadCommandLine(Environment.ProcessId) is { } line
            ? [.. Split(line).TakeLast(args.Length)]
            : args;

    /// <summary>The strings of a list in which each ends with a zero byte.</summary>
    public static string[] Split(byte[] list) => Decode(list).Split('\0')[..^1];

    public static bool IsUtf8(string argument) => System.Text.Unicode.Utf8.IsValid(Encode(argument));

    public static byte[] Encode(ReadOnlySpan<char> text)
    {
        var bytes = new List<byte>(text.Length);
        Span<byte> encoded = stackalloc byte[4];
        for (int length; !text.IsEmpty; text = text[length..])
        {
            bool isText = Rune.DecodeFromUtf16(text, out Rune rune, out length) == OperationStatus.Done;
            encoded[0] = (byte)(text[0] | 0x80);
            bytes.AddRange(encoded[..(isText ? rune.EncodeToUtf8(encoded) : 1)]);
        }

        return [.. bytes];
    }

    private static string Decode(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
        {
            bool isText = Rune.DecodeFromUtf8(bytes, out Rune rune, out length) == OperationStatus.Done;
            length = isText ? length : 1;
            text.Append(isText ? rune.ToString() : ((char)(Escape + bytes[0])).ToString());
        }

        return text.ToString();
    }
}
