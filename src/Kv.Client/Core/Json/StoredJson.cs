using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>A stored document, with its fields renamed to the names that a type expects.</summary>
internal sealed class StoredJson
{
    private static readonly JsonNamingPolicy[] Styles =
    [
        JsonNamingPolicy.SnakeCaseLower, JsonNamingPolicy.KebabCaseLower,
        JsonNamingPolicy.SnakeCaseUpper, JsonNamingPolicy.KebabCaseUpper,
    ];

    private readonly ReadOnlyMemory<byte> _stored;
    private readonly Dictionary<JsonPropertyInfo, string> _spellings = [];
    private ArrayBufferWriter<byte>? _renamed;
    private JsonNamingPolicy? _style;
    private int _copiedBytes;

    public StoredJson(ReadOnlyMemory<byte> stored, JsonTypeInfo type)
    {
        _stored = stored.Span.StartsWith("\uFEFF"u8) ? stored[3..] : stored;
        Bytes = _stored;
        if (type.Kind == JsonTypeInfoKind.None || NameIndex.Of(type).HasOnlyExactNames(_stored.Span))
        {
            return;
        }

        using JsonDocument document = Parse(_stored, type);
        Visit(document.RootElement, type);
        if (_renamed is not null)
        {
            _renamed.Write(_stored.Span[_copiedBytes..]);
            Bytes = _renamed.WrittenMemory;
        }
    }

    public ReadOnlyMemory<byte> Bytes { get; }

    public bool HasOtherSpellings => _spellings.Any(static one => one.Value != one.Key.Name);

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

    /// <summary>The name under which the document has the property, or would have it by its other names.</summary>
    public string SpellingOf(JsonPropertyInfo property)
    {
        if (_spellings.TryGetValue(property, out string? stored))
        {
            return stored;
        }

        bool followsStyle = _style is not null
            && property.AttributeProvider?.IsDefined(typeof(JsonPropertyNameAttribute), inherit: true) != true;
        return followsStyle ? _style!.ConvertName(property.Name) : property.Name;
    }

    private void Visit(JsonElement value, JsonTypeInfo? declared)
    {
        if (JsonContract.Of(value, declared) is not { } type)
        {
            return;
        }

        if (JsonContract.IsObject(value, type))
        {
            VisitObject(value, type);
        }

        foreach (JsonElement item in JsonContract.ItemsOf(value, type))
        {
            Visit(item, JsonContract.OfItems(type));
        }
    }

    /// <summary>
    /// Of several spellings, the property's own counts, unless it is null and another writer has added one since.
    /// </summary>
    private void VisitObject(JsonElement value, JsonTypeInfo type)
    {
        Field[] fields = [.. value.EnumerateObject().Select(one => new Field(one, type))];
        Dictionary<JsonPropertyInfo, Field> read = [];
        foreach (Field field in fields.Where(static one => one.Property is not null))
        {
            Field? earlier = read.GetValueOrDefault(field.Property!);
            bool isEmpty = earlier?.Json.Value.ValueKind == JsonValueKind.Null && !JsonContract.KeepsUnknown(type);
            if (field.IsOwn || earlier is not { IsOwn: true } || isEmpty)
            {
                read[field.Property!] = field;
            }
        }

        foreach (Field field in fields)
        {
            if (field.Property is not { } property)
            {
                JsonContract.CheckUnknown(field.Json, type);
                continue;
            }

            NoteSpelling(property, field.Json.Name);
            if (field == read[property] || (field.IsOwn && read[property].IsOwn))
            {
                Rename(field.Json, property.Name);
                Visit(field.Json.Value, JsonContract.Of(property));
            }
            else if (field.IsOwn)
            {
                // The two trade names, so that the serializer finds only one.
                Rename(field.Json, read[property].Json.Name);
            }
        }
    }

    /// <summary>Another spelling prevails, since its writer may read no other.</summary>
    private void NoteSpelling(JsonPropertyInfo property, string name)
    {
        if (name == property.Name)
        {
            _spellings.TryAdd(property, name);
            return;
        }

        _spellings[property] = name;
        if (!name.Equals(property.Name, StringComparison.OrdinalIgnoreCase))
        {
            _style ??= Array.Find(Styles, style => style.ConvertName(property.Name) == name);
        }
    }

    private void Rename(JsonProperty field, string newName)
    {
        if (field.NameEquals(newName))
        {
            return;
        }

        ReadOnlySpan<byte> name = JsonMarshal.GetRawUtf8PropertyName(field);
        Base.Invariant.Require(_stored.Span.Overlaps(name, out int offset), "a document refers to its own bytes");
        _renamed ??= new ArrayBufferWriter<byte>(_stored.Length);
        _renamed.Write(_stored.Span[_copiedBytes..offset]);
        _renamed.Write(JsonEncodedText.Encode(newName).EncodedUtf8Bytes);
        _copiedBytes = offset + name.Length;
    }

    private sealed class Field(JsonProperty json, JsonTypeInfo owner)
    {
        public JsonProperty Json { get; } = json;

        /// <summary>Null = the type has none for it.</summary>
        public JsonPropertyInfo? Property { get; } = JsonContract.Match(json.Name, json.Value, owner);

        /// <summary>Whether the serializer knows this spelling.</summary>
        public bool IsOwn { get; } = JsonContract.Named(json.Name, owner) is not null;
    }
}
