using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf;

namespace Kv.Client.Core;

/// <summary>
/// Text as callers give it, to UTF-8. Half a surrogate pair is refused: replaced by U+FFFD, different texts would
/// become the same key.
/// </summary>
internal static class TextBytes
{
    private static readonly UTF8Encoding Strict =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>
    /// The bytes of <paramref name="text"/>, which the caller of the client gave as the argument
    /// <paramref name="argument"/>.
    /// </summary>
    public static byte[] Of(string text, string argument)
    {
        ArgumentNullException.ThrowIfNull(text, argument);
        try
        {
            return Strict.GetBytes(text);
        }
        catch (EncoderFallbackException e)
        {
            throw new KvInvalidRequestException(
                argument,
                $"{argument}: the text is not valid UTF-16: half a surrogate pair (U+{(int)e.CharUnknown:X4}) at index "
                    + $"{e.Index}; pass bytes to store binary data");
        }
    }

    /// <summary>The bytes of a bound or a prefix, which is open if it is null.</summary>
    public static ReadOnlyMemory<byte> OfBound(string? text, string argument) =>
        text is null ? NullBound.Memory : Of(text, argument);

    /// <summary>The bytes of a key or value, which the caller must not have given as null.</summary>
    public static ReadOnlyMemory<byte> NotNull(
        this KvBytes bytes, [CallerArgumentExpression(nameof(bytes))] string? argument = null) =>
        bytes.ThrowIfNull(argument);

    /// <summary>The same for many.</summary>
    public static ReadOnlyMemory<byte>[] Of(IReadOnlyList<string> texts, string argument)
    {
        ArgumentNullException.ThrowIfNull(texts, argument);
        var bytes = new ReadOnlyMemory<byte>[texts.Count];
        for (int i = 0; i < bytes.Length; i++)
        {
            bytes[i] = Of(texts[i], argument);
        }

        return bytes;
    }

    /// <summary>The same for messages.</summary>
    public static ByteString ToByteString(string text, string argument) =>
        UnsafeByteOperations.UnsafeWrap(Of(text, argument));
}
