using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Kv.Base;
using Kv.Protocol;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// One key and value as one line of JSON, <c>{"key":"…","value":"…"}</c>. Text is itself, and where a string could be
/// taken for something else, <c>key_encoding</c> or <c>value_encoding</c> says how it is meant.
/// </summary>
internal static class RowJson
{
    /// <summary>
    /// Longest row: the longest key and value with each byte escaped in JSON (six characters), and some room.
    /// </summary>
    public const int RowBytesMax = 6 * (Limits.KeyBytesCeiling + Limits.ValueBytesCeiling) + 1024;

    /// <summary>Behind the name of a property, names the one that says how its string is meant.</summary>
    public const string EncodingSuffix = "_encoding";

    /// <summary>Why a row in another code page is bad.</summary>
    public const string NotUtf8 = $"it {StrictText.Invalid}";

    /// <summary>The next number of the key's sequence.</summary>
    private const string SequenceName = "sequence";

    /// <summary>A missing value alone never deletes a key.</summary>
    private const string DeleteName = "delete";

    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    /// <summary>Writes the row as exports have it, and a line end.</summary>
    public static void Write(IBufferWriter<byte> output, in KeyValueRow row)
    {
        using (var json = new Utf8JsonWriter(output, WriterOptions))
        {
            json.WriteStartObject();
            WriteItself(json, "key", row.Key.Span);
            if (!row.IsAbsent)
            {
                WriteItself(json, "value", row.Value.Span);
            }

            if (row.Expires is { } end)
            {
                json.WriteString("expires"u8, end.ToUniversalTime());
            }

            if (row.Sequence is { } next)
            {
                json.WriteNumber(SequenceName, next);
            }

            if (row is { IsAbsent: true, Condition: not null })
            {
                json.WriteBoolean(DeleteName, true);
            }

            if (row.Condition is { } condition)
            {
                ConditionJson.Write(json, condition);
            }

            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    /// <summary>Writes a property that holds the bytes, and one that says how where that is not plain.</summary>
    public static void WriteItself(Utf8JsonWriter json, string name, ReadOnlySpan<byte> bytes)
    {
        string? encoding = ByteText.JsonEncodingOf(bytes);
        json.WriteString(name, ByteText.InJson(bytes, encoding));
        if (encoding is not null)
        {
            json.WriteString(name + EncodingSuffix, encoding);
        }
    }

    /// <summary>
    /// Reads a line of an export; false, with the reason in <paramref name="error"/>, when it is not such a row within
    /// the limits.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> line, out KeyValueRow row, [NotNullWhen(false)] out string? error)
    {
        bool isRead = TryRead(line, fields: null, out RowText text, out error);
        row = isRead ? text.ToRow(Notation.Kvctl, out error) ?? default : default;
        return error is null;
    }

    /// <summary>Reads the strings of a row; false, with the reason, when it is none.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> json, RowFields? fields, out RowText row, [NotNullWhen(false)] out string? error)
    {
        row = default;
        try
        {
            error = Read(json, fields, out row);
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException or DecoderFallbackException)
        {
            // InvalidOperationException: a string that is not UTF-8, or holds half a character.
            error = Utf8.IsValid(json) ? "it is not JSON: " + cause.Message : NotUtf8;
        }
        catch (FormatException cause)
        {
            error = cause.Message;
        }

        return error is null;
    }

    private static string? Read(ReadOnlySpan<byte> json, RowFields? fields, out RowText row)
    {
        row = default;
        var reader = new Utf8JsonReader(json);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
        {
            return """it is not an object such as {"key":"k","value":"v"}""";
        }

        if (fields is not null)
        {
            return NamedJson.Read(json, fields, out row, out _);
        }

        if (ReadOwn(ref reader, out row) is not { } notOwn)
        {
            return null;
        }

        string? notForeign = NamedJson.Read(json, RowFields.Usual, out row, out bool isOfKnownStore);
        return isOfKnownStore ? notForeign : notOwn;
    }

    private static string? ReadOwn(ref Utf8JsonReader reader, out RowText row)
    {
        row = default;
        byte[]? key = null;
        byte[]? value = null;
        string? keyEncoding = null;
        string? valueEncoding = null;
        string? expires = null;
        long? sequence = null;
        RowCondition? condition = null;
        bool deletes = false;
        bool hasFlags = false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string name = reader.ValueTextEquals("key"u8) ? "key"
                : reader.ValueTextEquals("value"u8) ? "value"
                : BoundedText.Of(ref reader);
            reader.Read();
            if (name == "flags" && reader.TokenType == JsonTokenType.Number)
            {
                hasFlags = true;
                continue;
            }

            if (name == DeleteName && reader.TokenType == JsonTokenType.True)
            {
                deletes = true;
                continue;
            }

            string? error = name switch
            {
                "key" => Take(ref reader, name, ref key),
                "value" => Take(ref reader, name, ref value),
                "key" + EncodingSuffix => Take(ref reader, name, ref keyEncoding),
                "value" + EncodingSuffix => Take(ref reader, name, ref valueEncoding),
                "expires" => Take(ref reader, name, ref expires),
                SequenceName => TakeSequence(ref reader, ref sequence),
                ConditionJson.Name => TakeCondition(ref reader, ref condition),
                _ => $"it has a property '{name}'; only \"key\" and \"value\" are known, "
                    + $"with their encodings and \"expires\"; {RowFields.Advice}",
            };
            if (error is not null)
            {
                return error;
            }
        }

        // Reads on to the end: anything behind the object is an error that the reader throws.
        while (reader.Read())
        {
        }

        if (key is null || (value is null && !deletes && (sequence is null || condition is not null)))
        {
            return key is null ? "\"key\" is missing" : "\"value\" is missing";
        }

        if (deletes && (value is not null || condition is null))
        {
            return $"\"{DeleteName}\" needs \"{ConditionJson.Name}\", and no \"value\"";
        }

        // 'consul kv export' alone has flags.
        bool isOfConsul = hasFlags && valueEncoding is null;
        row = new RowText(new(key, keyEncoding), new(value ?? [], valueEncoding) { IsBase64InDump = isOfConsul })
        {
            Source = isOfConsul ? RowSource.Consul : RowSource.Unknown,
            Sequence = sequence,
            IsAbsent = value is null,
            Condition = condition,
        };
        return expires is null ? null : ReadExpiry(expires, ref row);
    }

    private static string? TakeSequence(ref Utf8JsonReader reader, ref long? sequence)
    {
        if (ReadWholeNumber(ref reader) is not (>= 0 and long next))
        {
            return $"\"{SequenceName}\" is not a non-negative integer";
        }

        if (sequence is not null)
        {
            return $"it has \"{SequenceName}\" twice";
        }

        sequence = next;
        return null;
    }

    private static string? TakeCondition(ref Utf8JsonReader reader, ref RowCondition? condition)
    {
        if (condition is not null)
        {
            return $"it has \"{ConditionJson.Name}\" twice";
        }

        condition = ConditionJson.Read(ref reader);
        return condition is null ? ConditionJson.Malformed : null;
    }

    private static long? ReadWholeNumber(ref Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.Number => WholeNumber.Parse(BoundedText.Of(reader.ValueSpan)),
        JsonTokenType.String => WholeNumber.Parse(BoundedText.Of(ref reader)),
        _ => null,
    };

    private static string? ReadExpiry(string text, ref RowText row)
    {
        if (TimeText.TryParse(text) is not { } end)
        {
            return $"\"expires\" is '{text}', which is not a time such as 2027-01-31T12:00:00Z";
        }

        row = row with
        {
            Expires = new DateTimeOffset(end, TimeSpan.Zero),
            Warning = end.Kind == DateTimeKind.Utc ? null : "\"expires\" has no time zone, and is read as UTC",
        };
        return null;
    }

    private static string? Take(ref Utf8JsonReader reader, string name, ref string? text)
    {
        string? error = WhyNotTaken(reader.TokenType, name, text);
        text = error is null ? BoundedText.Of(ref reader) : text;
        return error;
    }

    private static string? Take(ref Utf8JsonReader reader, string name, ref byte[]? text)
    {
        string? error = WhyNotTaken(reader.TokenType, name, text);
        text = error is null ? BoundedText.Utf8Of(ref reader) : text;
        return error;
    }

    private static string? WhyNotTaken(JsonTokenType token, string name, object? earlier) =>
        token != JsonTokenType.String ? $"\"{name}\" is not a string"
        : earlier is not null ? $"it has \"{name}\" twice"
        : null;
}
