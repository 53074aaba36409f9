using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;
using static Kv.Client.Core.JsonContract;

namespace Kv.Client.Core;

/// <summary>
/// Writes a changed document with the stored names. It keeps each stored field that the type does not read, in the
/// object at the same path. <see cref="JsonIdentity"/> says which objects are new.
/// </summary>
internal sealed class JsonUpdate(StoredJson document, UnreadFields unread, Utf8JsonWriter writer)
{
    private const int MetadataMax = 2;

    private readonly ReferenceIds _ids = new();

    public static byte[] Merge(StoredJson stored, byte[] changed, JsonTypeInfo type, ILoggerFactory? loggers)
    {
        if (type.Kind == JsonTypeInfoKind.None)
        {
            return changed;
        }

        using JsonDocument before = StoredJson.Parse(stored.Bytes, type);
        var unread = new UnreadFields(before.RootElement, type);
        if (!unread.Exist && !stored.HasOtherSpellings)
        {
            return changed;
        }

        using JsonDocument after = StoredJson.Parse(changed, type);
        var merged = new ArrayBufferWriter<byte>(changed.Length);
        var layout = new JsonWriterOptions
        {
            Encoder = type.Options.Encoder,
            Indented = type.Options.WriteIndented,
            IndentCharacter = type.Options.IndentCharacter,
            IndentSize = type.Options.IndentSize,
            NewLine = type.Options.NewLine,
            MaxDepth = type.Options.MaxDepth,
        };
        using (var output = new Utf8JsonWriter(merged, layout))
        {
            new JsonUpdate(stored, unread, output).Write(before.RootElement, after.RootElement, type);
        }

        unread.LogDropped(loggers);
        return merged.WrittenSpan.ToArray();
    }

    /// <summary>The stored value is undefined if the changed one is new.</summary>
    private void Write(JsonElement stored, JsonElement changed, JsonTypeInfo? declared)
    {
        JsonTypeInfo? type = Of(changed, declared);
        bool isNestedObject = writer.CurrentDepth > 0 && type?.Kind == JsonTypeInfoKind.Object;
        if (!unread.Exist || stored.ValueKind != changed.ValueKind || Of(stored, declared) != type
            || IsReference(stored, type) || IsReference(changed, type)
            || (isNestedObject && JsonIdentity.HasOtherId(stored, changed, type!)))
        {
            stored = default;
        }

        _ids.OnContinued(stored, changed);
        switch (type?.Kind, changed.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                WriteObject(stored, changed, type!);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                WriteList(stored, changed, type!);
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                WriteEntries(stored, changed, OfItems(type!));
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Object):
                // With preserved references, a list is an object that has its items in $values.
                WriteEntries(stored, changed, type);
                break;
            default:
                changed.WriteTo(writer);
                break;
        }
    }

    private void WriteObject(JsonElement stored, JsonElement changed, JsonTypeInfo type)
    {
        OrderedDictionary<string, JsonElement> before = FieldsOf(stored);
        OrderedDictionary<string, JsonElement> after = FieldsOf(changed);
        OrderedDictionary<string, JsonElement> kept = FindKept(stored, after, type);

        // Metadata, such as $type and $id, must come first: this writer's, or else that of an earlier one.
        bool hasMetadata = after.Count > 0 && Named(after.GetAt(0).Key, type) is null;
        string[] leading = [.. before.Keys.Take(hasMetadata ? 0 : MetadataMax)
            .TakeWhile(name => kept.ContainsKey(name) && !after.ContainsKey(name))];
        writer.WriteStartObject();
        WriteKept(leading);
        foreach ((string name, JsonElement value) in after)
        {
            JsonPropertyInfo? property = Named(name, type);
            writer.WritePropertyName(property is null ? name : SpellingOf(property, value));
            if (property is not null && kept.TryGetValue(name, out JsonElement old)
                && BytesOf(old, type) is { } unchanged)
            {
                writer.WriteRawValue(unchanged, skipInputValidation: true);
            }
            else
            {
                Write(before.GetValueOrDefault(name), value, property is null ? null : Of(property));
            }
        }

        WriteKept(kept.Keys.Except(leading).Except(after.Keys));
        writer.WriteEndObject();

        void WriteKept(IEnumerable<string> names)
        {
            foreach (string name in names)
            {
                if (BytesOf(kept[name], type) is not { } value)
                {
                    unread.OnDropped(type, name);
                    continue;
                }

                writer.WritePropertyName(name);
                writer.WriteRawValue(value, skipInputValidation: true);
            }
        }

        // The document's spelling may name a different field in this object.
        string SpellingOf(JsonPropertyInfo property, JsonElement value)
        {
            string spelling = document.SpellingOf(property);
            bool isFree = !kept.ContainsKey(spelling) && !after.ContainsKey(spelling);
            return isFree && Match(spelling, value, type) == property ? spelling : property.Name;
        }
    }

    /// <summary>The unread fields, except those whose value the function has changed.</summary>
    private OrderedDictionary<string, JsonElement> FindKept(
        JsonElement stored, OrderedDictionary<string, JsonElement> after, JsonTypeInfo type)
    {
        OrderedDictionary<string, JsonElement> kept = UnreadFields.Of(stored, type);
        if (stored.ValueKind == JsonValueKind.Undefined)
        {
            unread.OnWrittenNew(type);
        }
        else if (kept.Keys.Any(name => Named(name, type) is not null || !after.ContainsKey(name)))
        {
            unread.OnContinued(type);
        }

        OrderedDictionary<string, JsonElement>? seen = null;
        foreach (string name in kept.Keys.Where(name => Named(name, type) is not null).ToArray())
        {
            seen ??= FieldsOf(JsonIdentity.AsRead(stored, type));
            bool wasSeen = seen.TryGetValue(name, out JsonElement old);
            bool isWritten = after.TryGetValue(name, out JsonElement now);
            if (wasSeen != isWritten || (isWritten && !JsonElement.DeepEquals(old, now)))
            {
                kept.Remove(name);
            }
        }

        return kept;
    }

    /// <summary>As stored, since the writer's escapes could triple a text. Null = it cannot be kept.</summary>
    private byte[]? BytesOf(JsonElement kept, JsonTypeInfo owner) =>
        owner.Options.ReferenceHandler is { } handler && handler != ReferenceHandler.IgnoreCycles
            ? _ids.Renumber(kept)
            : JsonMarshal.GetRawUtf8Value(kept).ToArray();

    private void WriteEntries(JsonElement stored, JsonElement changed, JsonTypeInfo? valueType)
    {
        OrderedDictionary<string, JsonElement> before = FieldsOf(stored);
        OrderedDictionary<string, JsonElement> after = FieldsOf(changed);

        // A new key may be an old one that was renamed, or that the serializer spells differently.
        string[] added = [.. after.Keys.Except(before.Keys)];
        JsonElement[] origins = JsonIdentity.FindOrigins(
            [.. before.Keys.Except(after.Keys).Select(key => before[key])], [.. added.Select(key => after[key])],
            valueType);
        foreach ((string key, JsonElement origin) in added.Zip(origins))
        {
            before[key] = origin;
        }

        writer.WriteStartObject();
        foreach ((string key, JsonElement value) in after)
        {
            writer.WritePropertyName(key);
            Write(before[key], value, valueType);
        }

        writer.WriteEndObject();
    }

    private void WriteList(JsonElement stored, JsonElement changed, JsonTypeInfo type)
    {
        JsonTypeInfo? itemType = OfItems(type);
        JsonElement[] items = [.. changed.EnumerateArray()];
        JsonElement[] origins = JsonIdentity.FindOrigins([.. ItemsOf(stored, type)], items, itemType);
        writer.WriteStartArray();
        foreach ((JsonElement origin, JsonElement item) in origins.Zip(items))
        {
            Write(origin, item, itemType);
        }

        writer.WriteEndArray();
    }
}
