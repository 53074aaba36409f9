using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Client;
using Kv.Ctl.Transfer;
using Kv.Protocol.Watching;
using Kv.Recovery.Archive;
using Kv.Recovery.Text;

namespace Kv.Ctl.Output;

/// <summary>Prints a feed as JSON lines. Each step is flushed with its last line.</summary>
internal sealed class FeedLines(Stream output) : IFeedConsumer
{
    private const int FlushBytes = 64 << 10;

    private static readonly JsonWriterOptions Readable =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ArrayBufferWriter<byte> _lines = new();

    public ValueTask ClearAsync(KeyInterval keys, bool isReset) =>
        WriteAsync(isReset ? "reset" : "range_deleted", json =>
        {
            RowJson.WriteItself(json, "start", keys.Start.Span);
            RowJson.WriteItself(json, "end", keys.End.Span);
        });

    public ValueTask WriteAsync(KvViewRow row) => WriteAsync(row.Value is null ? "delete" : "put", json =>
    {
        RowJson.WriteItself(json, "key", row.Key.Span);
        if (row.Value is { } value)
        {
            RowJson.WriteItself(json, "value", value.Span);
            json.WriteString("revision_string", $"{row.Revision}");
        }

        if (row.Expires is { } end)
        {
            json.WriteString("expires", end);
        }

        if (row.Sequence is { } next)
        {
            json.WriteNumber("sequence", next);
        }
    });

    public async ValueTask EndStepAsync(ArchiveMoment moment)
    {
        await WriteAsync("step", json =>
        {
            json.WriteString("time", TimeText.FormatExact(moment.Step.Time));
            json.WriteString("cursor", moment.Cursor.ToString());
        });
        await FlushAsync();
    }

    private ValueTask WriteAsync(string kind, Action<Utf8JsonWriter> writeFields)
    {
        using (var json = new Utf8JsonWriter(_lines, Readable))
        {
            json.WriteStartObject();
            json.WriteString("kind", kind);
            writeFields(json);
            json.WriteEndObject();
        }

        _lines.Write("\n"u8);
        return _lines.WrittenCount >= FlushBytes ? FlushAsync() : ValueTask.CompletedTask;
    }

    private async ValueTask FlushAsync()
    {
        await output.WriteAsync(_lines.WrittenMemory);
        await output.FlushAsync();
        _lines.ResetWrittenCount();
    }
}
