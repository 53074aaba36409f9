using System.Globalization;
using System.Text.Json;
using Kv.Ctl.Text;
using Kv.Recovery.Text;

namespace Kv.Ctl.Output;

/// <summary>One value of a report in the three ways it is printed.</summary>
/// <param name="Table">For people: with units and separators.</param>
/// <param name="Plain">For shells: the bare value.</param>
/// <param name="WriteJson">Writes the value, without its name.</param>
internal sealed record Cell(string Table, string Plain, Action<Utf8JsonWriter> WriteJson)
{
    /// <summary>
    /// In JSON, how the text of bytes is meant where that is not plain: a property of its own; null = it is plain.
    /// </summary>
    public string? Encoding { get; private init; }

    /// <summary>Whether JSON repeats the number as a string, in the property NAME_string.</summary>
    public bool HasString { get; private init; }

    /// <summary>The end of the year 9999, the last that can be written.</summary>
    private const ulong UnixMsMax = 253_402_300_799_999;

    public static Cell Of(string text) => new(text, text, json => json.WriteStringValue(text));

    /// <summary>A text where an empty one means that there is none.</summary>
    public static Cell OfOrNone(string text) => text.Length == 0 ? None : Of(text);

    /// <summary>Some words.</summary>
    public static Cell List(IEnumerable<string> words) => Texts([.. words], ", ", ",");

    /// <summary>Sentences, one a line for people.</summary>
    public static Cell Lines(IEnumerable<string> lines) => Texts([.. lines], "\n", "; ");

    /// <summary>Labels of stores in the order of their names.</summary>
    public static Cell Labels(IEnumerable<KeyValuePair<string, string>> labels)
    {
        KeyValuePair<string, string>[] sorted = [.. labels.OrderBy(static label => label.Key, StringComparer.Ordinal)];
        Cell words = List(sorted.Select(static label => $"{label.Key}={label.Value}"));
        return words with
        {
            WriteJson = json =>
            {
                json.WriteStartObject();
                foreach ((string name, string value) in sorted)
                {
                    json.WriteString(name, value);
                }

                json.WriteEndObject();
            },
        };
    }

    public static Cell Percent(ulong percent) =>
        new(QuantityText.Count(percent) + " %", Bare(percent), json => json.WriteNumberValue(percent));

    /// <summary>A moment in milliseconds since 1970, in UTC for people.</summary>
    public static Cell Time(ulong unixMs) => new(
        DateTimeOffset.UnixEpoch.AddMilliseconds(Math.Min(unixMs, UnixMsMax))
            .ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture),
        Bare(unixMs),
        json => json.WriteNumberValue(unixMs));

    public static Cell Of(ulong number) =>
        new(QuantityText.Count(number), Bare(number), json => json.WriteNumberValue(number));

    public static Cell Of(bool value) =>
        new(value ? "yes" : "no", value ? "true" : "false", json => json.WriteBooleanValue(value));

    /// <summary>An identifier: a number without separators.</summary>
    public static Cell Id(ulong id) => new(Bare(id), Bare(id), json => json.WriteNumberValue(id));

    /// <summary>A revision, which JavaScript would round after a restore or promotion.</summary>
    public static Cell Revision(ulong revision) => Id(revision) with { HasString = true };

    public static Cell Ids(IReadOnlyList<ulong> ids) => List(ids.Select(Bare)) with
    {
        WriteJson = json =>
        {
            json.WriteStartArray();
            foreach (ulong id in ids)
            {
                json.WriteNumberValue(id);
            }

            json.WriteEndArray();
        },
    };

    /// <summary>An identifier where 0 means that it is not known.</summary>
    public static Cell IdOrNone(ulong id) => id == 0 ? None : Id(id);

    public static Cell Bytes(ulong bytes) =>
        new(QuantityText.Bytes(bytes), Bare(bytes), json => json.WriteNumberValue(bytes));

    public static Cell Ms(ulong milliseconds) =>
        new(DurationText.Format(TimeSpan.FromMilliseconds(milliseconds)), Bare(milliseconds), json =>
            json.WriteNumberValue(milliseconds));

    public static Cell Key(ReadOnlyMemory<byte> key)
    {
        string line = ByteText.Format(key.Span);
        return new Cell(line, line, json => json.WriteStringValue(ByteText.Format(key.Span, TextCarrier.Json)));
    }

    /// <summary>
    /// A key or value of the caller's data. In JSON text is itself; <see cref="Key"/> is for bounds and the like, which
    /// are there to be given back on the command line.
    /// </summary>
    public static Cell Data(ReadOnlyMemory<byte> bytes)
    {
        string line = ByteText.Format(bytes.Span);
        string? encoding = ByteText.JsonEncodingOf(bytes.Span);
        return new Cell(line, line, json => json.WriteStringValue(ByteText.InJson(bytes.Span, encoding)))
        {
            Encoding = encoding,
        };
    }

    /// <summary>Not known, or does not apply.</summary>
    public static Cell None { get; } = new("-", "-", json => json.WriteNullValue());

    private static Cell Texts(string[] texts, string tableSeparator, string plainSeparator)
    {
        bool isEmpty = texts.Length == 0;
        return new Cell(
            isEmpty ? None.Table : string.Join(tableSeparator, texts),
            isEmpty ? None.Plain : string.Join(plainSeparator, texts),
            json =>
            {
                json.WriteStartArray();
                foreach (string text in texts)
                {
                    json.WriteStringValue(text);
                }

                json.WriteEndArray();
            });
    }

    private static string Bare(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
