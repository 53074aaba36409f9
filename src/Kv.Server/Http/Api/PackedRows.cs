// Owns the packed form of a scan's page. A caller decodes one string for all rows, and parses no object for each.
using System.Buffers;
using System.Buffers.Text;
using System.Text.Json;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Server.Http.Api;

internal static class PackedRows
{
    public static void Write(Utf8JsonWriter json, IList<KeyValue> rows)
    {
        byte[] bytes = ArrayPool<byte>.Shared.Rent(rows.Sum(static row => row.Key.Length + row.Value.Length));
        int end = 0;
        json.WriteStartObject("packed");
        json.WriteStartArray("ends");
        foreach (KeyValue row in rows)
        {
            Append(row.Key);
            Append(row.Value);
        }

        json.WriteEndArray();
        json.WriteStartArray("revisions");
        Span<byte> digits = stackalloc byte[20];
        foreach (KeyValue row in rows)
        {
            Utf8Formatter.TryFormat(row.Revision, digits, out int count);
            json.WriteStringValue(digits[..count]);
        }

        json.WriteEndArray();
        json.WriteStartArray("ttls_ms");
        foreach (KeyValue row in rows)
        {
            json.WriteNumberValue(row.TtlMs);
        }

        json.WriteEndArray();
        json.WriteBase64String("bytes", bytes.AsSpan(0, end));
        json.WriteEndObject();
        ArrayPool<byte>.Shared.Return(bytes);

        void Append(ByteString part)
        {
            part.CopyTo(bytes, end);
            end += part.Length;
            json.WriteNumberValue(end);
        }
    }
}
