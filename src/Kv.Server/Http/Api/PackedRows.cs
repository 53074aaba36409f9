// Owns the packed form of a scan's page: a table with a record for each row, and then all keys and values. A caller
// parses no JSON for a row, and decodes no base64.
using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Server.Http.Api;

internal static class PackedRows
{
    /// <summary>The offsets of key, value and end with 4 bytes each, and then revision and TTL with 8.</summary>
    private const int RecordBytes = 28;

    private const int LineBytes = 128;

    public static ReadOnlyMemory<byte> ToBody(IList<KeyValue> rows, string? continuation)
    {
        int length = rows.Sum(static row => RecordBytes + row.Key.Length + row.Value.Length);
        var body = new ArrayBufferWriter<byte>(LineBytes + (continuation?.Length ?? 0) + length);
        ApiJson.Write(body, json =>
        {
            json.WriteNumber("count", rows.Count);
            json.WriteString("continuation", continuation);
            json.WriteNumber("raw", length);
        });
        Write(rows, body.GetSpan(length));
        body.Advance(length);
        return body.WrittenMemory;
    }

    private static void Write(IList<KeyValue> rows, Span<byte> raw)
    {
        Span<byte> record = raw;
        int end = rows.Count * RecordBytes;
        foreach (KeyValue row in rows)
        {
            BinaryPrimitives.WriteInt32LittleEndian(record, end);
            end = Append(row.Key, raw, end);
            BinaryPrimitives.WriteInt32LittleEndian(record[4..], end);
            end = Append(row.Value, raw, end);
            BinaryPrimitives.WriteInt32LittleEndian(record[8..], end);
            BinaryPrimitives.WriteUInt64LittleEndian(record[12..], row.Revision);
            BinaryPrimitives.WriteUInt64LittleEndian(record[20..], row.TtlMs);
            record = record[RecordBytes..];
        }
    }

    private static int Append(ByteString part, Span<byte> raw, int end)
    {
        part.Span.CopyTo(raw[end..]);
        return end + part.Length;
    }
}
