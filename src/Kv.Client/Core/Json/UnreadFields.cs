using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>A stored field that the type of its object does not read.</summary>
internal readonly record struct UnreadField(JsonTypeInfo Owner, string Name)
{
    /// <summary>The error of an update that could only guess what becomes of this field.</summary>
    public JsonException Rejection(string why) => new(
        $"the update would move or drop the stored field \"{JsonEncodedText.Encode(Name)}\", which "
            + $"{PendingWork.NameOf(Owner.Type)} does not read: {why}. Nothing was written. To keep such fields, give "
            + "the type a property with [JsonExtensionData]; to write only what the function returns, pass "
            + "PutOptions.ReplaceDocument");
}

/// <summary>Finds the stored fields that a type does not read.</summary>
internal static class UnreadFields
{
    /// <summary>The fields of one object that have no property, or one with state that cannot be set.</summary>
    public static OrderedDictionary<string, JsonElement> Of(JsonElement stored, JsonTypeInfo type)
    {
        return new(JsonContract.FieldsOf(stored).Where(field => IsUnread(field.Key, field.Value)));

        bool IsUnread(string name, JsonElement value)
        {
            if (JsonContract.Match(name, value, type) is { } property)
            {
                return name == property.Name && !JsonContract.IsRead(property, type)
                    && JsonContract.HoldsState(property);
            }

            bool isReference = type.Options.ReferenceHandler is not null && name is "$id" or "$ref";
            return !isReference && !JsonContract.KeepsUnknown(type);
        }
    }

    /// <summary>A field of the object itself that the serializer alone would not write again.</summary>
    public static UnreadField? FindOwn(JsonElement stored, JsonTypeInfo? declared)
    {
        if (JsonContract.Of(stored, declared) is not { } type || !JsonContract.IsObject(stored, type))
        {
            return null;
        }

        OrderedDictionary<string, JsonElement>? read = null;
        foreach ((string name, JsonElement value) in Of(stored, type))
        {
            bool isWrittenAgain = name == declared!.PolymorphismOptions?.TypeDiscriminatorPropertyName
                || (JsonContract.Named(name, type) is not null && IsAsRead(name, value));
            if (!isWrittenAgain)
            {
                return new UnreadField(type, name);
            }
        }

        return null;

        bool IsAsRead(string name, JsonElement value)
        {
            read ??= JsonContract.FieldsOf(JsonIdentity.TryAsRead(stored, type) ?? default);
            return read.TryGetValue(name, out JsonElement seen) && JsonElement.DeepEquals(seen, value);
        }
    }

    /// <summary>The same at any depth.</summary>
    public static UnreadField? Find(JsonElement stored, JsonTypeInfo? declared) => FindOwn(stored, declared)
        ?? PartsOf(stored, declared).Select(static part => Find(part.Value, part.Declared))
            .FirstOrDefault(static found => found is not null);

    /// <summary>The items of a collection, or the properties of an object that its type reads.</summary>
    public static IEnumerable<(JsonElement Value, JsonTypeInfo? Declared)> PartsOf(
        JsonElement stored, JsonTypeInfo? declared)
    {
        if (stored.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)
            || JsonContract.Of(stored, declared) is not { } type)
        {
            yield break;
        }

        foreach (JsonElement item in JsonContract.ItemsOf(stored, type))
        {
            yield return (item, JsonContract.OfItems(type));
        }

        foreach (JsonPropertyInfo property in JsonContract.IsObject(stored, type) ? type.Properties : [])
        {
            if (JsonContract.IsRead(property, type) && stored.TryGetProperty(property.Name, out JsonElement inner))
            {
                yield return (inner, JsonContract.Of(property));
            }
        }
    }
}
