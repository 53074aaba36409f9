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

    /// <summary>The bytes of a key or value, which the caller must not have given as null.</summary>
    public static ReadOnlyMemory<byte> NotNull(
        this KvBytes bytes, [CallerArgumentExpression(nameof(bytes))] string? argument = null) =>
        bytes.ThrowIfNull(argument);

    /// <summary>The same for a message.</summary>
    public static ByteString ToByteString(
        this KvBytes bytes, [CallerArgumentExpression(nameof(bytes))] string? argument = null) =>
        bytes.Freeze(argument);
}
