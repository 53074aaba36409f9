using System.Text.Json;
using System.Text.Unicode;
using Google.Protobuf;
using Kv.Base;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>One JSON object of a request. An unknown field is an error: a misspelled condition must not pass.</summary>
internal readonly struct JsonFields
{
    private const int TokensMax = 400_000;
    private const int DepthMax = 8;

    private readonly JsonElement _object;
    private readonly string _place;

    public JsonFields(JsonElement element, string place, string[] known)
    {
        (_object, _place) = (element, place);
        if (element.ValueKind != JsonValueKind.Object)
        {
            throw Error("expected a JSON object");
        }

        foreach (JsonProperty field in element.EnumerateObject())
        {
            if (field.Name is var name && !known.Contains(name))
            {
                throw Error($"the field '{Shorten(name)}' is not one of {string.Join(", ", known)}");
            }
        }
    }

    /// <summary>The field value, if it has come as raw bytes.</summary>
    private ByteString? RawValue { get; init; }

    /// <summary>Reads an object whose field op says which other fields it may have.</summary>
    public static (string Op, JsonFields Fields) OfOperation(
        JsonElement element, string place, IReadOnlyDictionary<string, string[]> fieldsByOp)
    {
        if (element.ValueKind != JsonValueKind.Object)
        {
            throw GatewayException.Invalid($"{place}: expected a JSON object");
        }

        string op = element.TryGetProperty("op", out JsonElement text) ? text.ToString() : "";
        return fieldsByOp.TryGetValue(op, out string[]? known)
            ? (op, new JsonFields(element, place, known))
            : throw GatewayException.Invalid($"{place}: op must be one of {string.Join(", ", fieldsByOp.Keys)}");
    }

    public static string Shorten(string text) => text.Length > 40 ? $"{text.AsSpan(0, 40)}..." : text;

    public static JsonFields Parse(ReadOnlyMemory<byte> body, string[] known)
    {
        ReadOnlySpan<byte> text = body.Span[(body.Span is [0xEF, 0xBB, 0xBF, ..] ? 3 : 0)..];
        if (text.IsEmpty || !Utf8.IsValid(text) || text.Contains((byte)0))
        {
            throw GatewayException.Invalid(text.IsEmpty ? "the body is empty" : "the body is not encoded in UTF-8");
        }

        try
        {
            var reader = new Utf8JsonReader(text, new JsonReaderOptions { MaxDepth = DepthMax });
            for (int count = 0; reader.Read(); count++)
            {
                // Unescaping finds half of a surrogate pair.
                _ = reader.ValueIsEscaped ? reader.GetString() : null;
                if (count == TokensMax)
                {
                    throw new GatewayException(Failure.TooLarge, $"the body has more than {TokensMax} JSON tokens");
                }
            }

            return new JsonFields(JsonElement.Parse(text, new() { AllowDuplicateProperties = false }), "body", known);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            string why = e.Message.Length > 300 ? $"...{e.Message.AsSpan(e.Message.Length - 300)}" : e.Message;
            throw GatewayException.Invalid($"the body is not valid JSON: {why}");
        }
    }

    public GatewayException Error(string why) => GatewayException.Invalid($"{_place}: {why}");

    public JsonFields WithRawValue(ByteString? value) => value is not null && Has("value")
        ? throw Error("give either value or raw")
        : this with { RawValue = value };

    public string? Text(string name) => Find(name) is { } field ? TextOf(field, name) : null;

    public string RequiredText(string name) => Text(name) ?? throw Error($"{name} is missing");

    public ByteString RequiredBytes(string name) => Bytes(name) ?? throw Error($"{name} is missing");

    public bool Has(string name) => Find(name) is not null;

    public ByteString? Bytes(string name) =>
        Find(name) is { } field ? Decode(field, name, Text(name + "_encoding")) : name == "value" ? RawValue : null;

    public long? Number(string name, long min) => Find(name) is not { } field ? null
        : WholeNumber.Parse(DigitsOf(field, name)) is { } number && number >= min ? number
        : throw Error($"{name} must be a whole number from {min} to {long.MaxValue}");

    /// <summary>Reads a number, or a string with its digits.</summary>
    public long? Revision(string name) => Find(name) is not { } field ? null
        : RevisionText.Parse(field.ValueKind is JsonValueKind.Number or JsonValueKind.String ? field.ToString() : "")
            ?? throw Error($"{name} must be a whole number from 1 to {long.MaxValue}");

    public bool Flag(string name) => Find(name)?.ValueKind switch
    {
        null or JsonValueKind.False => false,
        JsonValueKind.True => true,
        _ => throw Error($"{name} must be true or false"),
    };

    public IEnumerable<JsonElement> List(string name) => Find(name) is { ValueKind: JsonValueKind.Array } list
        ? list.EnumerateArray()
        : throw Error($"{name} must be an array");

    /// <summary>For the fields that restrict a request. A variable without a value must not lift that.</summary>
    public void RequireNotNull(params string[] names)
    {
        foreach (string name in names)
        {
            if (_object.TryGetProperty(name, out JsonElement field) && field.ValueKind == JsonValueKind.Null)
            {
                throw Error($"'{name}' is null; give it a value, or leave it out");
            }
        }
    }

    public IEnumerable<JsonElement> OptionalList(string name) => Find(name) is null ? [] : List(name);

    public JsonFields? Object(string name, string[] known) =>
        Find(name) is { } field ? new JsonFields(field, $"{_place}.{name}", known) : null;

    /// <summary>Decodes the list NAMEs as the field NAME_encoding says.</summary>
    public List<ByteString> BytesList(string name)
    {
        (JsonFields fields, string? encoding) = (this, Text(name + "_encoding"));
        return [.. List(name + "s").Select(one => fields.Decode(one, name, encoding))];
    }

    private ByteString Decode(JsonElement field, string name, string? encoding)
    {
        if (encoding == "base64" && field.ValueKind == JsonValueKind.String)
        {
            return field.TryGetBytesFromBase64(out byte[]? bytes)
                ? UnsafeByteOperations.UnsafeWrap(bytes)
                : throw Error($"{name} is not valid base64");
        }

        string text = TextOf(field, name);
        try
        {
            return encoding switch
            {
                null or "text" => ByteString.CopyFromUtf8(text),
                "hex" => UnsafeByteOperations.UnsafeWrap(Convert.FromHexString(text)),
                _ => throw Error($"{name}_encoding must be text, base64 or hex"),
            };
        }
        catch (FormatException)
        {
            throw Error($"{name} is not valid {encoding}");
        }
    }

    private string DigitsOf(JsonElement field, string name) =>
        field.ValueKind == JsonValueKind.String ? TextOf(field, name) : field.GetRawText();

    public string TextOf(JsonElement field, string name) =>
        field.ValueKind == JsonValueKind.String ? field.GetString()! : throw Error($"{name} must be a string");

    private JsonElement? Find(string name) =>
        _object.TryGetProperty(name, out JsonElement field) && field.ValueKind != JsonValueKind.Null ? field : null;
}
