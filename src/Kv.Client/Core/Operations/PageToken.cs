// Owns the format of continuation tokens: base64url of the direction (1 byte: 1 forward, 2 reverse), the last key, and
// the CRC-32C of both (4 bytes, little-endian).
using System.Buffers.Binary;
using System.Buffers.Text;
using Kv.Base;
using Kv.Protocol;

namespace Kv.Client.Core;

internal static class PageToken
{
    public static string After(ReadOnlySpan<byte> key, bool reverse)
    {
        byte[] bytes = [(byte)(reverse ? 2 : 1), .. key, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(^4), Crc32C.Compute(bytes.AsSpan(..^4)));
        return Base64Url.EncodeToString(bytes);
    }

    /// <summary>The part of the scan that follows the token; null if none is left.</summary>
    public static ScanOptions? Continue(ScanOptions options, string? token)
    {
        if (string.IsNullOrEmpty(token))
        {
            return options;
        }

        byte[] key = Base64Url.IsValid(token, out int length) && length is > 5 and <= Limits.KeyBytesCeiling + 5
            ? Base64Url.DecodeFromChars(token)[1..^4]
            : [];
        if (key.Length == 0 || After(key, options.Reverse) != token)
        {
            throw new KvInvalidRequestException(
                "continuationToken", "continuationToken: not a token of a scan in this direction");
        }

        bool isLevel = !ScanLevels.Of(key, options.Prefix.Span.Length, options.Delimiter.Span).IsEmpty;
        if ((isLevel ? KeyOrder.PrefixEnd(key) : [.. key, 0]) is not { } next)
        {
            return null;
        }

        KvRange rest = options.Reverse ? new KvRange(default, key) : new KvRange(next, default);
        return new KvRange(options.Start, options.End).And(rest) is { } range
            ? options with { Start = range.Start, End = range.End }
            : null;
    }
}
