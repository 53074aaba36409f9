using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>A stored document, with its fields renamed to the names that a type expects.</summary>
internal sealed class StoredJson
{
    private readonly ReadOnlyMemory<byte> _stored;
    private readonly ArrayBufferWriter<byte> _renamed = new();
    private readonly Dictionary<JsonPropertyInfo, string> _spellings = [];
    private int _copiedBytes;

    public StoredJson(ReadOnlyMemory<byte> stored, JsonTypeInfo type)
    {
        _stored = stored.Span.StartsWith("\uFEFF"u8) ? stored[3..] : stored;
        Bytes = _stored;
        if (type.Kind == JsonTypeInfoKind.None)
        {
            return;
        }

        using JsonDocument document = Parse(_stored, type);
        Visit(document.RootElement, type);
        if (_copiedBytes > 0)
        {
            _renamed.Write(_stored.Span[_copiedBytes..]);
            Bytes = _renamed.WrittenMemory;
        }
    }

    public ReadOnlyMemory<byte> Bytes { get; }

    public static JsonDocument Parse(ReadOnlyMemory<byte> json, JsonTypeInfo type)
    {
        var options = new JsonDocumentOptions
        {
            AllowTrailingCommas = type.Options.AllowTrailingCommas,
            CommentHandling = type.Options.ReadCommentHandling,
            MaxDepth = type.Options.MaxDepth,
        };
        try
        {
            return JsonDocument.Parse(json, options);
        }
        catch (JsonException)
        {
            // The serializer's own exception has the path, and the type that callers expect.
            JsonSerializer.Deserialize(json.Span, type);
            throw;
        }
    }

    /// <summary>The name under which the document has the property.</summary>
    public string SpellingOf(JsonPropertyInfo property) => _spellings.GetValueOrDefault(property, property.Name);

    private void Visit(JsonElement value, JsonTypeInfo? declared)
    {
        if (JsonContract.Of(value, declared) is not { } type)
        {
            return;
        }

        if (!JsonContract.IsObject(value, type))
        {
            foreach (JsonElement item in JsonContract.ItemsOf(value, type))
            {
                Visit(item, JsonContract.OfItems(type));
            }

            return;
        }

        foreach (JsonProperty field in value.EnumerateObject())
        {
            if (JsonContract.Match(value, field.Name, type) is not { } property)
            {
                JsonContract.CheckUnknown(field, type);
                continue;
            }

            if (!field.NameEquals(property.Name))
            {
                Rename(field, property);
            }

            Visit(field.Value, JsonContract.Of(property));
        }
    }

    private void Rename(JsonProperty field, JsonPropertyInfo property)
    {
        ReadOnlySpan<byte> name = JsonMarshal.GetRawUtf8PropertyName(field);
        Base.Invariant.Require(_stored.Span.Overlaps(name, out int offset), "a document refers to its own bytes");
        _renamed.Write(_stored.Span[_copiedBytes..offset]);
        _renamed.Write(JsonEncodedText.Encode(property.Name).EncodedUtf8Bytes);
        _copiedBytes = offset + name.Length;
        _spellings[property] = field.Name;
    }
}
