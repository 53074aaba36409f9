using System.Buffers.Binary;
using System.Buffers.Text;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client;

/// <summary>
/// A position in a watch. It is immutable, never expires, and is valid in any process. It holds keys, but no values.
/// </summary>
public sealed class KvCursor
{
    internal const int CharsMax = 8 << 20;

    // The format, the cluster's id, and at the end a CRC. Between them the steps, as in a ChangesResponse.
    private const byte Format = 1;
    private const int HeadBytes = 1 + sizeof(ulong);

    internal KvCursor(ulong clusterId, RevisionMap revisions) => (ClusterId, Revisions) = (clusterId, revisions);

    internal ulong ClusterId { get; }

    internal RevisionMap Revisions { get; }

    /// <summary>Reads the text that <see cref="ToString"/> returned.</summary>
    /// <param name="text">The cursor's text.</param>
    /// <returns>The cursor.</returns>
    /// <exception cref="FormatException">The text is no cursor, was changed, or is longer than 8 MiB.</exception>
    public static KvCursor Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text.Length > CharsMax)
        {
            throw new FormatException($"a watch cursor has at most {CharsMax} characters");
        }

        ReadOnlySpan<byte> bytes = Base64Url.IsValid(text) ? Base64Url.DecodeFromChars(text) : [];
        try
        {
            if (bytes is [Format, ..] && bytes.Length > HeadBytes + sizeof(uint)
                && BinaryPrimitives.ReadUInt32LittleEndian(bytes[^4..]) == Crc32C.Compute(bytes[..^4])
                && ChangesResponse.Parser.ParseFrom(bytes[HeadBytes..^4]).Steps is var steps
                && RevisionMap.AreValid(steps, ByteString.Empty))
            {
                ulong cluster = BinaryPrimitives.ReadUInt64LittleEndian(bytes[1..]);
                return new KvCursor(cluster, RevisionMap.Zero.With(steps, ByteString.Empty));
            }
        }
        catch (InvalidProtocolBufferException)
        {
            // Reported below.
        }

        throw new FormatException("the text is not a watch cursor, or it was truncated or changed");
    }

    /// <summary>Returns the cursor as URL-safe text.</summary>
    /// <returns>The text.</returns>
    public override string ToString()
    {
        var body = new ChangesResponse { Steps = { Revisions.ToSteps(KeyInterval.All) } };
        Span<byte> bytes = new byte[HeadBytes + body.CalculateSize() + sizeof(uint)];
        bytes[0] = Format;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[1..], ClusterId);
        body.WriteTo(bytes[HeadBytes..^4]);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[^4..], Crc32C.Compute(bytes[..^4]));
        return Base64Url.EncodeToString(bytes);
    }
}
