// Owns the packed form of a scan's page: a table with a record for each row, and then all keys and values. A caller
// parses no JSON for a row, and decodes no base64.
using System.Buffers;
using System.Buffers.Binary;
using Kv.Protocol.Scans;

namespace Kv.Server.Http.Api;

internal static class PackedRows
{
    /// <summary>The offsets of key, value and end with 4 bytes each, and then revision and TTL with 8.</summary>
    private const int RecordBytes = 28;

    /// <param name="body">Gets the page's line and its raw bytes.</param>
    /// <param name="rows">The page.</param>
    /// <param name="rowBytes">Of all its keys and values.</param>
    /// <param name="continuation">Null = it is the last page.</param>
    public static void Write(IBufferWriter<byte> body, ScanRows rows, int rowBytes, string? continuation)
    {
        int length = (rows.Count * RecordBytes) + rowBytes;
        ApiJson.Write(body, json =>
        {
            json.WriteNumber("count"u8, rows.Count);
            json.WriteString("continuation"u8, continuation);
            json.WriteNumber("raw"u8, length);
        });
        Write(rows, body.GetSpan(length));
        body.Advance(length);
    }

    private static void Write(ScanRows rows, Span<byte> raw)
    {
        Span<byte> record = raw;
        int end = rows.Count * RecordBytes;
        foreach (ScanRow row in rows)
        {
            BinaryPrimitives.WriteInt32LittleEndian(record, end);
            end = Append(row.Key.Span, raw, end);
            BinaryPrimitives.WriteInt32LittleEndian(record[4..], end);
            end = Append(row.Value.Span, raw, end);
            BinaryPrimitives.WriteInt32LittleEndian(record[8..], end);
            BinaryPrimitives.WriteUInt64LittleEndian(record[12..], row.Revision);
            BinaryPrimitives.WriteUInt64LittleEndian(record[20..], row.TtlMs);
            record = record[RecordBytes..];
        }
    }

    private static int Append(ReadOnlySpan<byte> part, Span<byte> raw, int end)
    {
        part.CopyTo(raw[end..]);
        return end + part.Length;
    }
}
