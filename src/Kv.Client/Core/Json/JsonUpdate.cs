using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using static Kv.Client.Core.JsonContract;

namespace Kv.Client.Core;

/// <summary>
/// Writes a changed document with the stored names. Each stored field that the type does not read stays in its object,
/// and <see cref="JsonOrigins"/> says which object that is. One instance makes one pass.
/// </summary>
internal sealed class JsonUpdate(StoredJson document, JsonOrigins origins, Utf8JsonWriter writer)
{
    private const int MetadataMax = 2;

    private readonly ReferenceIds _ids = new();

    // An unread field that refers to an object which the result lacks.
    private UnreadField? _dangling;

    /// <exception cref="JsonException">An unread field would be moved or dropped.</exception>
    public static byte[] Merge(StoredJson stored, byte[] changed, JsonTypeInfo type)
    {
        if (type.Kind == JsonTypeInfoKind.None)
        {
            return changed;
        }

        using JsonDocument before = StoredJson.Parse(stored.Bytes, type);
        bool hasUnread = UnreadFields.Find(before.RootElement, type) is not null;
        if (!hasUnread && !stored.HasOtherSpellings)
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
        var origins = new JsonOrigins(stored.Bytes, changed);
        JsonUpdate pass;
        do
        {
            merged.ResetWrittenCount();
            using var output = new Utf8JsonWriter(merged, layout);
            pass = new JsonUpdate(stored, origins, output);
            pass.Write(hasUnread ? before.RootElement : default, after.RootElement, type, isOrigin: true);
        }
        while (origins.EndPass());

        return pass._dangling is { } field
            ? throw field.Rejection("it refers to an object that was removed, or is written after it")
            : merged.WrittenSpan.ToArray();
    }

    /// <param name="stored">The value in the same place; undefined = none.</param>
    /// <param name="changed">The value to write.</param>
    /// <param name="declared">The type of the place.</param>
    /// <param name="isOrigin">Whether the changed value is known to continue the stored one.</param>
    private void Write(JsonElement stored, JsonElement changed, JsonTypeInfo? declared, bool isOrigin = false)
    {
        JsonTypeInfo? type = Of(changed, declared);
        if (stored.ValueKind != changed.ValueKind || IsReference(stored, type) || IsReference(changed, type))
        {
            bool isNull = changed.ValueKind == JsonValueKind.Null;
            origins.OnAbsent(stored, declared, isNull ? JsonAbsence.Removed : JsonAbsence.Missing);
            (stored, isOrigin) = (default, false);
        }

        if (!isOrigin && type is not null && IsObject(changed, type) && !IsReference(changed, type))
        {
            stored = origins.Find(stored, changed, declared!);
        }

        _ids.OnContinued(stored, changed);
        switch (type?.Kind, changed.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                origins.Enter(changed);
                WriteObject(stored, changed, declared!);
                origins.Leave();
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

    private void WriteObject(JsonElement stored, JsonElement changed, JsonTypeInfo declared)
    {
        JsonTypeInfo type = Of(changed, declared)!;
        JsonTypeInfo storedType = Of(stored, declared)!;
        OrderedDictionary<string, JsonElement> before = FieldsOf(stored);
        OrderedDictionary<string, JsonElement> after = FieldsOf(changed);
        OrderedDictionary<string, JsonElement> kept = FindKept(stored, storedType, after, type);
        if (storedType != type && declared.PolymorphismOptions is { } family)
        {
            kept.Remove(family.TypeDiscriminatorPropertyName);
        }

        RemoveAbsent(before, storedType, after, type);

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
                    _dangling ??= new UnreadField(type, name);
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

    /// <summary>A property is absent if it is now null and omitted, or if another derived type lacks it.</summary>
    private void RemoveAbsent(
        OrderedDictionary<string, JsonElement> before, JsonTypeInfo storedType,
        OrderedDictionary<string, JsonElement> after, JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in PropertiesOf(storedType))
        {
            bool continues = after.ContainsKey(property.Name)
                && (storedType == type || Named(property.Name, type)?.PropertyType == property.PropertyType);
            if (!continues && IsRead(property, storedType) && before.Remove(property.Name, out JsonElement value))
            {
                origins.OnAbsent(value, Of(property), JsonAbsence.Removed);
            }
        }
    }

    /// <summary>The unread fields, except those whose value the function has changed.</summary>
    private static OrderedDictionary<string, JsonElement> FindKept(
        JsonElement stored, JsonTypeInfo storedType, OrderedDictionary<string, JsonElement> after, JsonTypeInfo type)
    {
        OrderedDictionary<string, JsonElement> kept = UnreadFields.Of(stored, storedType);
        OrderedDictionary<string, JsonElement>? seen = null;
        foreach (string name in kept.Keys.Where(name => Named(name, type) is not null).ToArray())
        {
            seen ??= FieldsOf(JsonIdentity.AsRead(stored, storedType));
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
        Dictionary<string, JsonElement> renamed = added.Zip(FindOrigins(
            [.. before.Keys.Except(after.Keys).Select(key => before[key])], [.. added.Select(key => after[key])],
            valueType)).ToDictionary();
        writer.WriteStartObject();
        foreach ((string key, JsonElement value) in after)
        {
            writer.WritePropertyName(key);
            bool isAdded = renamed.TryGetValue(key, out JsonElement origin);
            Write(isAdded ? origin : before[key], value, valueType, isOrigin: isAdded);
        }

        writer.WriteEndObject();
    }

    private void WriteList(JsonElement stored, JsonElement changed, JsonTypeInfo type)
    {
        JsonTypeInfo? itemType = OfItems(type);
        JsonElement[] items = [.. changed.EnumerateArray()];
        writer.WriteStartArray();
        foreach ((JsonElement origin, JsonElement item) in FindOrigins([.. ItemsOf(stored, type)], items, itemType)
            .Zip(items))
        {
            Write(origin, item, itemType, isOrigin: true);
        }

        writer.WriteEndArray();
    }

    /// <summary>For each item, the stored one that it continues, or undefined. The others are missing.</summary>
    private JsonElement[] FindOrigins(JsonElement[] stored, JsonElement[] items, JsonTypeInfo? type)
    {
        int[] found = JsonIdentity.FindOrigins(stored, items, type);
        foreach (int index in Enumerable.Range(0, stored.Length).Except(found))
        {
            origins.OnAbsent(stored[index], type, JsonAbsence.Missing);
        }

        return [.. found.Select(index => index == JsonIdentity.None ? default : stored[index])];
    }
}
