using System.Buffers;
using System.Buffers.Binary;
using Kv.Base;
using Kv.Client;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Standby;

/// <summary>A part of a step that can be applied by itself.</summary>
/// <param name="Range">The rows are all that this range has; null = each row stands for its own key.</param>
/// <param name="Rows">In key order. One without a value is a delete.</param>
internal sealed record StepBlock(KvRange? Range, IReadOnlyList<KvViewRow> Rows)
{
    /// <summary>Whether there is a range, its bounds, the rows as in a backup, and a CRC-32C of all that.</summary>
    public byte[] Encode()
    {
        var output = new ArrayBufferWriter<byte>(256 + Rows.Sum(static row => RowCodec.BytesOf(row) + 24));
        var writer = new SpanWriter(output);
        writer.WriteByte(Range is null ? (byte)0 : (byte)1);
        if (Range is { } range)
        {
            writer.WriteBytes(range.Start.Span);
            writer.WriteBytes(range.End.Span);
        }

        foreach (KvViewRow row in Rows)
        {
            RowCodec.Write(output, row);
        }

        byte[] bytes = [.. output.WrittenSpan, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(^sizeof(uint)), Crc32C.Compute(output.WrittenSpan));
        return bytes;
    }

    /// <exception cref="MalformedDataException">The bytes are no block.</exception>
    public static StepBlock Decode(ReadOnlyMemory<byte> bytes)
    {
        ReadOnlyMemory<byte> body = bytes[..Math.Max(0, bytes.Length - sizeof(uint))];
        if (body.IsEmpty
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.Span[body.Length..]) != Crc32C.Compute(body.Span))
        {
            throw new MalformedDataException("its checksum is wrong");
        }

        var reader = new SpanReader(body.Span);
        KvRange? range = reader.ReadByte() == 0
            ? null
            : new KvRange(reader.ReadBytes().ToArray(), reader.ReadBytes().ToArray());
        List<KvViewRow> rows = [];
        for (int offset = body.Length - reader.Remaining; offset < body.Length;)
        {
            rows.Add(RowCodec.Read(body, ref offset));
        }

        return new StepBlock(range, rows);
    }
}
