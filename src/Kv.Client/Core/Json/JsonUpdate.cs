using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using static Kv.Client.Core.UnreadFields;

namespace Kv.Client.Core;

/// <summary>
/// Writes a changed document together with the stored fields that its type did not read, and with the stored names. It
/// throws where it cannot tell what should become of such a field.
/// </summary>
internal sealed class JsonUpdate(StoredJson document, UnreadFields accounts, Utf8JsonWriter writer)
{
    private const int MetadataMax = 2;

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
        var unread = new UnreadFields(before.RootElement, type);
        using (var output = new Utf8JsonWriter(merged, layout))
        {
            new JsonUpdate(stored, unread, output).Write(before.RootElement, after.RootElement, type);
        }

        unread.CheckNoneMoved();
        return merged.WrittenSpan.ToArray();
    }

    /// <summary>The stored value is undefined if the changed one is new.</summary>
    private void Write(JsonElement stored, JsonElement changed, JsonTypeInfo? declared)
    {
        JsonTypeInfo? type = JsonContract.Of(changed, declared);
        if (stored.ValueKind != changed.ValueKind || JsonContract.Of(stored, declared) != type
            || (writer.CurrentDepth > 0 && type?.Kind == JsonTypeInfoKind.Object && HaveOtherIds(stored, changed)))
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
        OrderedDictionary<string, JsonElement> unread = UnreadFields.Of(stored, type);
        if (accounts.Exist)
        {
            accounts.OnWritten(stored, changed, type, hasUnread: unread.Count > 0);
        }

        // Metadata, such as $type and $id, must come first: this writer's, or else that of an earlier one.
        string? first = FieldsOf(changed).Keys.FirstOrDefault();
        bool hasMetadata = first is not null && JsonContract.Match(changed, first, type) is null;
        writer.WriteStartObject();
        foreach (string name in before.Keys.Take(hasMetadata ? 0 : MetadataMax)
            .TakeWhile(name => unread.ContainsKey(name) && !changed.TryGetProperty(name, out _)))
        {
            writer.WritePropertyName(name);
            unread[name].WriteTo(writer);
            unread.Remove(name);
        }

        foreach (JsonProperty field in changed.EnumerateObject())
        {
            JsonPropertyInfo? property = JsonContract.Match(changed, field.Name, type);
            string spelling = property is null ? field.Name : document.SpellingOf(property);

            // In this object, the spelling of others may name a different field.
            writer.WritePropertyName(before.ContainsKey(spelling) ? field.Name : spelling);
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
        OrderedDictionary<string, JsonElement> after = FieldsOf(changed);

        // A new key may be an old one that was renamed, or that the serializer spells differently.
        string[] added = [.. after.Keys.Except(before.Keys)];
        JsonElement[] origins = FindOrigins(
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
        JsonTypeInfo? itemType = JsonContract.OfItems(type);
        JsonElement[] items = [.. changed.EnumerateArray()];
        JsonElement[] origins = FindOrigins([.. JsonContract.ItemsOf(stored, type)], items, itemType);
        writer.WriteStartArray();
        foreach ((JsonElement origin, JsonElement item) in origins.Zip(items))
        {
            Write(origin, item, itemType);
        }

        writer.WriteEndArray();
    }

    /// <summary>Finds each item among the stored ones: unchanged, or else by an id that only it has.</summary>
    private JsonElement[] FindOrigins(JsonElement[] stored, JsonElement[] items, JsonTypeInfo? type)
    {
        var origins = new JsonElement[items.Length];
        if (!accounts.Exist || type is null or { Kind: JsonTypeInfoKind.None })
        {
            return origins;
        }

        ILookup<string, JsonElement> byText = stored.ToLookup(item => TextOf(AsRead(item, type)));
        IEnumerable<int> places = Enumerable.Range(0, items.Length);
        foreach (IGrouping<string, int> equal in places.GroupBy(place => TextOf(items[place])))
        {
            JsonElement[] twins = [.. byText[equal.Key]];
            if (twins.Length > equal.Count() && twins.DistinctBy(TextOf).Count() > 1
                && twins.Select(twin => new UnreadFields(twin, type)).FirstOrDefault(one => one.Exist) is { } unread)
            {
                // The application could not tell these apart, and has removed some of them.
                throw Ambiguous(unread.FirstName(), type);
            }

            foreach ((int place, JsonElement twin) in equal.Zip(twins))
            {
                origins[place] = twin;
            }
        }

        ILookup<string?, JsonElement> byId = stored.ToLookup(item => IdAsRead(item, type));
        foreach (IGrouping<string?, int> same in places.GroupBy(place => IdOf(items[place])))
        {
            if (same.Key is not null && same.Count() == 1 && byId[same.Key].Count() == 1)
            {
                origins[same.Single()] = byId[same.Key].Single();
            }
        }

        return origins;
    }

    private static bool HaveOtherIds(JsonElement stored, JsonElement changed) =>
        IdOf(stored) is { } before && IdOf(changed) is { } after
        && !before.Equals(after, StringComparison.OrdinalIgnoreCase);
}
