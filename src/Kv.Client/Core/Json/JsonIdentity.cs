using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>Recognizes a stored value after an update's function: by its id, or because it is unchanged.</summary>
internal static class JsonIdentity
{
    public const int None = -1;

    /// <summary>For each item, the index of the stored one that it continues, or <see cref="None"/>.</summary>
    /// <exception cref="JsonException">An item was removed from several that the type cannot tell apart.</exception>
    public static int[] FindOrigins(JsonElement[] stored, JsonElement[] items, JsonTypeInfo? type)
    {
        int[] origins = [.. items.Select(static _ => None)];
        if (stored.Length == 0 || items.Length == 0 || type is null or { Kind: JsonTypeInfoKind.None })
        {
            return origins;
        }

        JsonElement[] read = [.. stored.Select(item => AsRead(item, type))];
        IEnumerable<int> before = Enumerable.Range(0, stored.Length);
        IEnumerable<int> places = Enumerable.Range(0, items.Length);
        ILookup<string, int> byText = before.ToLookup(index => TextOf(read[index]));
        foreach (IGrouping<string, int> equal in places.GroupBy(place => TextOf(items[place])))
        {
            int[] twins = [.. byText[equal.Key]];
            if (twins.Length > equal.Count())
            {
                RequireInterchangeable([.. twins.Select(index => stored[index])], type);
            }

            foreach ((int place, int twin) in equal.Zip(twins))
            {
                origins[place] = twin;
            }
        }

        ILookup<string?, int> byId = before.ToLookup(index => SeenIdOf(stored[index], read[index], type));
        foreach (IGrouping<string?, int> same in places.GroupBy(place => IdOf(items[place])))
        {
            if (same.Key is not null && same.Count() == 1 && byId[same.Key].Count() == 1)
            {
                origins[same.Single()] = byId[same.Key].Single();
            }
        }

        return origins;
    }

    /// <summary>
    /// The id of a stored object, in the form in which the serializer writes it, such as a GUID in lower case. Null =
    /// it has none, or the type does not read it.
    /// </summary>
    public static string? SeenIdOf(JsonElement stored, JsonElement read, JsonTypeInfo declared) =>
        IdOf(stored) is null || UnreadFields.Of(stored, JsonContract.Of(stored, declared) ?? declared).Keys.Any(IsId)
            ? null
            : IdOf(read);

    /// <summary>Null = the object has no id, or a null or empty one.</summary>
    public static string? IdOf(JsonElement item) => JsonContract.FieldsOf(item)
        .Where(static field => IsId(field.Key))
        .Select(static field => field.Value.ToString()).FirstOrDefault(static id => id.Length > 0);

    public static bool AreEqual(JsonElement one, JsonElement other) => TextOf(one) == TextOf(other);

    /// <summary>What the application has seen of a stored value.</summary>
    public static JsonElement AsRead(JsonElement stored, JsonTypeInfo type) => TryAsRead(stored, type) ?? stored;

    /// <summary>Null = its references or its properties need the rest of the document.</summary>
    public static JsonElement? TryAsRead(JsonElement stored, JsonTypeInfo type)
    {
        try
        {
            return JsonSerializer.SerializeToElement(stored.Deserialize(type), type);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return null;
        }
    }

    private static bool IsId(string name) => name.Equals("id", StringComparison.OrdinalIgnoreCase);

    private static void RequireInterchangeable(JsonElement[] twins, JsonTypeInfo type)
    {
        if (twins.DistinctBy(TextOf).Skip(1).Any()
            && twins.Select(twin => UnreadFields.Find(twin, type)).FirstOrDefault(one => one is not null) is { } field)
        {
            throw field.Rejection("an item was removed from several that differ only in such fields");
        }
    }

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
