using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>
/// Writes a changed document together with the stored fields that its type did not read, and with the stored names. It
/// throws where it cannot tell what should become of such a field.
/// </summary>
internal sealed class JsonUpdate(StoredJson document, Utf8JsonWriter writer)
{
    public static byte[] Merge(StoredJson stored, byte[] changed, JsonTypeInfo type)
    {
        if (type.Kind == JsonTypeInfoKind.None)
        {
            return changed;
        }

        using JsonDocument before = StoredJson.Parse(stored.Bytes, type);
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
            new JsonUpdate(stored, output).Write(before.RootElement, after.RootElement, type);
        }

        return merged.WrittenSpan.ToArray();
    }

    /// <summary>The stored value is undefined if the changed one is new.</summary>
    private void Write(JsonElement stored, JsonElement changed, JsonTypeInfo? declared)
    {
        JsonTypeInfo? type = JsonContract.Of(changed, declared);
        if (stored.ValueKind != changed.ValueKind || JsonContract.Of(stored, declared) != type)
        {
            stored = default;
        }

        switch (type?.Kind, changed.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                WriteObject(stored, changed, type!);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                WriteList(stored, changed, type!);
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                WriteEntries(stored, changed, JsonContract.OfItems(type!));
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
        OrderedDictionary<string, JsonElement> unread = UnreadFields(stored, type);
        writer.WriteStartObject();
        foreach (JsonProperty field in changed.EnumerateObject())
        {
            JsonPropertyInfo? property = JsonContract.Match(changed, field.Name, type);
            writer.WritePropertyName(property is null ? field.Name : document.SpellingOf(property));
            if (!unread.Remove(field.Name, out JsonElement kept) || property is null)
            {
                Write(
                    before.GetValueOrDefault(field.Name), field.Value,
                    property is null ? null : JsonContract.Of(property));
            }
            else if (IsReadAs(stored, type, field.Name, field.Value))
            {
                kept.WriteTo(writer);
            }
            else
            {
                throw new JsonException(
                    $"the update would overwrite the field '{field.Name}', which {type.Type.Name} cannot read: give "
                        + "the property a public setter, or its private one [JsonInclude]. Nothing was written");
            }
        }

        foreach ((string name, JsonElement value) in unread)
        {
            writer.WritePropertyName(name);
            value.WriteTo(writer);
        }

        writer.WriteEndObject();
    }

    private void WriteEntries(JsonElement stored, JsonElement changed, JsonTypeInfo? valueType)
    {
        OrderedDictionary<string, JsonElement> before = FieldsOf(stored);
        writer.WriteStartObject();
        foreach (JsonProperty entry in changed.EnumerateObject())
        {
            writer.WritePropertyName(entry.Name);
            Write(before.GetValueOrDefault(entry.Name), entry.Value, valueType);
        }

        writer.WriteEndObject();
    }

    private void WriteList(JsonElement stored, JsonElement changed, JsonTypeInfo type)
    {
        JsonTypeInfo? itemType = JsonContract.OfItems(type);
        JsonElement[] items = [.. changed.EnumerateArray()];
        JsonElement[] origins = FindUnread(stored, type) is null
            ? new JsonElement[items.Length]
            : FindOrigins(stored, items, itemType!);
        writer.WriteStartArray();
        foreach ((JsonElement origin, JsonElement item) in origins.Zip(items))
        {
            Write(origin, item, itemType);
        }

        writer.WriteEndArray();
    }

    /// <summary>Finds each item in the stored list: unchanged, or else by its first field, such as an id.</summary>
    private static JsonElement[] FindOrigins(JsonElement stored, JsonElement[] items, JsonTypeInfo type)
    {
        var origins = new JsonElement[items.Length];
        JsonElement[] before = [.. stored.EnumerateArray()];
        JsonElement[] read = [.. before.Select(item => AsRead(item, type))];
        var gone = new SortedSet<int>(Enumerable.Range(0, before.Length));
        var added = new SortedSet<int>(Enumerable.Range(0, items.Length));
        Pair(static item => item.GetRawText(), mustBeUnique: false);
        Pair(FirstFieldOf, mustBeUnique: true);
        string? lost = gone.Select(index => FindUnread(before[index], type)).FirstOrDefault(name => name is not null);
        if (lost is not null && added.Count > 0)
        {
            throw new JsonException(
                $"the update replaces a list item with the field '{lost}', which {type.Type.Name} does not read: add "
                    + "that property or [JsonExtensionData], or put the whole document. Nothing was written");
        }

        return origins;

        void Pair(Func<JsonElement, string> identity, bool mustBeUnique)
        {
            ILookup<string, int> sources = gone.ToLookup(index => identity(read[index]));
            foreach (IGrouping<string, int> targets in added.ToLookup(index => identity(items[index])))
            {
                if (mustBeUnique && (targets.Count() > 1 || sources[targets.Key].Count() > 1))
                {
                    continue;
                }

                foreach ((int source, int target) in sources[targets.Key].Zip(targets))
                {
                    origins[target] = before[source];
                    gone.Remove(source);
                    added.Remove(target);
                }
            }
        }
    }

    private static string FirstFieldOf(JsonElement item) =>
        FieldsOf(item).FirstOrDefault(static field => !field.Key.StartsWith('$')).ToString();

    /// <summary>The name of a field, at any depth, that the type does not read.</summary>
    private static string? FindUnread(JsonElement stored, JsonTypeInfo? declared)
    {
        if (JsonContract.Of(stored, declared) is not { } type)
        {
            return null;
        }

        IEnumerable<string?> names = JsonContract.IsObject(stored, type)
            ? UnreadFields(stored, type).Keys.Where(name => !IsDiscriminator(name))
                .Concat(type.Properties.Select(Below))
            : JsonContract.ItemsOf(stored, type).Select(item => FindUnread(item, JsonContract.OfItems(type)));
        return names.FirstOrDefault(static name => name is not null);

        bool IsDiscriminator(string name) => name == declared?.PolymorphismOptions?.TypeDiscriminatorPropertyName;

        string? Below(JsonPropertyInfo property) => stored.TryGetProperty(property.Name, out JsonElement value)
            ? FindUnread(value, JsonContract.Of(property))
            : null;
    }

    private static OrderedDictionary<string, JsonElement> UnreadFields(JsonElement stored, JsonTypeInfo type)
    {
        bool keepsUnknown = type.Properties.Any(static property => property.IsExtensionData);
        return new(FieldsOf(stored).Where(field => IsUnread(field.Key, field.Value)));

        bool IsUnread(string name, JsonElement value)
        {
            if (JsonContract.Match(stored, name, type) is not { } property)
            {
                bool isReference = type.Options.ReferenceHandler is not null && name is "$id" or "$ref";
                return !keepsUnknown && !isReference;
            }

            return !JsonContract.IsRead(property, type) && JsonContract.HoldsState(property)
                && !IsReadAs(stored, type, name, value);
        }
    }

    private static bool IsReadAs(JsonElement stored, JsonTypeInfo type, string name, JsonElement value) =>
        AsRead(stored, type).TryGetProperty(name, out JsonElement read) && JsonElement.DeepEquals(read, value);

    /// <summary>What the application has seen of a stored value.</summary>
    private static JsonElement AsRead(JsonElement stored, JsonTypeInfo type) =>
        JsonSerializer.SerializeToElement(stored.Deserialize(type), type);

    /// <summary>Of a repeated name the last value counts, as for the serializer.</summary>
    private static OrderedDictionary<string, JsonElement> FieldsOf(JsonElement value)
    {
        var fields = new OrderedDictionary<string, JsonElement>();
        if (value.ValueKind == JsonValueKind.Object)
        {
            foreach (JsonProperty field in value.EnumerateObject())
            {
                fields[field.Name] = field.Value;
            }
        }

        return fields;
    }
}
