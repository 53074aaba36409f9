using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>Recognizes a stored value after an update's function: by its id, or because it is unchanged.</summary>
internal static class JsonIdentity
{
    /// <summary>For each item, the stored one that it continues; undefined = the item is new.</summary>
    public static JsonElement[] FindOrigins(JsonElement[] stored, JsonElement[] items, JsonTypeInfo? type)
    {
        var origins = new JsonElement[items.Length];
        if (stored.Length == 0 || items.Length == 0 || type is null or { Kind: JsonTypeInfoKind.None })
        {
            return origins;
        }

        (JsonElement Stored, JsonElement Read)[] before = [.. stored.Select(item => (item, AsRead(item, type)))];
        IEnumerable<int> places = Enumerable.Range(0, items.Length);
        ILookup<string, JsonElement> byText = before.ToLookup(one => TextOf(one.Read), one => one.Stored);
        foreach (IGrouping<string, int> equal in places.GroupBy(place => TextOf(items[place])))
        {
            foreach ((int place, JsonElement twin) in equal.Zip(byText[equal.Key]))
            {
                origins[place] = twin;
            }
        }

        // Without a stored id, the application has seen a default.
        ILookup<string?, JsonElement> byId = before.Where(one => !string.IsNullOrEmpty(IdOf(one.Stored)))
            .ToLookup(one => IdOf(one.Read), one => one.Stored);
        foreach (IGrouping<string?, int> same in places.GroupBy(place => IdOf(items[place])))
        {
            if (same.Key is not null && same.Count() == 1 && byId[same.Key].Count() == 1)
            {
                origins[same.Single()] = byId[same.Key].Single();
            }
        }

        return origins;
    }

    /// <summary>The serializer may write the same id in another form, such as a GUID in lower case.</summary>
    public static bool HasOtherId(JsonElement stored, JsonElement changed, JsonTypeInfo type) =>
        IdOf(stored) is { } before && IdOf(changed) is { } after && before != after
        && IdOf(AsRead(stored, type)) != after;

    /// <summary>What the application has seen of a stored value.</summary>
    public static JsonElement AsRead(JsonElement stored, JsonTypeInfo type)
    {
        try
        {
            return JsonSerializer.SerializeToElement(stored.Deserialize(type), type);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // Its references or its properties need the rest of the document.
            return stored;
        }
    }

    private static string? IdOf(JsonElement item) => JsonContract.FieldsOf(item)
        .Where(static field => field.Key.Equals("id", StringComparison.OrdinalIgnoreCase))
        .Select(static field => field.Value.ToString()).FirstOrDefault();

    /// <summary>A text that is equal for equal values, whatever their indentation and reference numbers.</summary>
    private static string TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => $"[{string.Join(',', value.EnumerateArray().Select(TextOf))}]",
        JsonValueKind.Object => $"({string.Join(',', value.EnumerateObject().Select(TextOf))})",
        _ => value.GetRawText(),
    };

    private static string TextOf(JsonProperty field) =>
        field.NameEquals("$id") ? "" : $"{field.Name}:{TextOf(field.Value)}";
}
