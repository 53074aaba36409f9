using System.Buffers;
using Kv.Base;

namespace Kv.Recovery.Archive;

/// <summary>Says which steps a timeline has, so that a reader notices a missing first or last file.</summary>
/// <param name="First">Earlier steps were removed on purpose.</param>
/// <param name="Last">A later step may exist already.</param>
/// <param name="CurrentAt">The cluster had no change between the last step and this time.</param>
/// <param name="HasEnded">No step may follow.</param>
internal sealed record TimelineHead(long First, long Last, DateTimeOffset CurrentAt, bool HasEnded)
{
    public const string Suffix = ".head";

    public const int Bytes = 2 + (3 * sizeof(long)) + sizeof(uint);

    /// <summary>Null = the bytes are torn, which a power cut may cause.</summary>
    public static TimelineHead? Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != Bytes || new SpanReader(bytes[^4..]).ReadUInt32() != Crc32C.Compute(bytes[..^4]))
        {
            return null;
        }

        var reader = new SpanReader(bytes);
        return reader.ReadByte() != StepFormat.Version ? null : new TimelineHead(
            reader.ReadInt64(), reader.ReadInt64(), DateTimeOffset.FromUnixTimeMilliseconds(reader.ReadInt64()),
            HasEnded: reader.ReadByte() != 0);
    }

    public ReadOnlyMemory<byte> Encode()
    {
        var bytes = new ArrayBufferWriter<byte>(Bytes);
        var writer = new SpanWriter(bytes);
        writer.WriteByte(StepFormat.Version);
        writer.WriteInt64(First);
        writer.WriteInt64(Last);
        writer.WriteInt64(CurrentAt.ToUnixTimeMilliseconds());
        writer.WriteByte(HasEnded ? (byte)1 : (byte)0);
        writer.WriteUInt32(Crc32C.Compute(bytes.WrittenSpan));
        return bytes.WrittenMemory;
    }
}
