using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Client;
using Kv.Ctl.Transfer;
using Kv.Protocol;
using Kv.Recovery.Text;

namespace Kv.Ctl.Output;

/// <summary>One line of <c>kvctl watch</c>.</summary>
internal static class ChangeLine
{
    private static readonly JsonWriterOptions Readable =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static string Of(KvChange change, OutputFormat format, bool keysOnly)
    {
        string kind = RequestNames.Of(change.Kind);
        (string Name, ReadOnlyMemory<byte> Bytes)[] fields = change.Kind switch
        {
            KvChangeKind.Put when !keysOnly => [("key", change.Key), ("value", change.Value)],
            KvChangeKind.Put or KvChangeKind.Delete => [("key", change.Key)],
            _ => [("start", change.Range.Start.Memory), ("end", change.Range.End.Memory)],
        };
        if (format != OutputFormat.Json)
        {
            return string.Join('\t', fields.Select(static one => ByteText.Format(one.Bytes.Span)).Prepend(kind));
        }

        var line = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(line, Readable))
        {
            json.WriteStartObject();
            json.WriteString("kind", kind);
            foreach ((string name, ReadOnlyMemory<byte> bytes) in fields)
            {
                RowJson.WriteItself(json, name, bytes.Span);
            }

            json.WriteNumber("revision", change.Revision);
            json.WriteString("revision_string", $"{change.Revision}");
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(line.WrittenSpan);
    }
}
