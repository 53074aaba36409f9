using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>
/// Accounts for the stored objects that have fields which their type does not read. An update may keep such an object
/// in its place, or remove it. If the object may have moved instead, its fields would be lost, or end up in another.
/// </summary>
internal sealed class UnreadFields
{
    private readonly Dictionary<(JsonTypeInfo Type, string AsRead), Account> _accounts = [];
    private readonly HashSet<(JsonTypeInfo Type, string Text)> _arrivals = [];
    private readonly WrittenObjects _written = new();

    public UnreadFields(JsonElement document, JsonTypeInfo type) => Collect(document, type, owner: null, isRoot: true);

    public bool Exist => _accounts.Count > 0;

    public static JsonException Ambiguous(string name, JsonTypeInfo type) => new(
        $"the update moves or replaces an object with the field '{name}', which {type.Type.Name} does not read: add "
            + "that property or [JsonExtensionData], or put the whole document. Nothing was written");

    public static OrderedDictionary<string, JsonElement> Of(JsonElement stored, JsonTypeInfo type)
    {
        bool keepsUnknown = JsonContract.KeepsUnknown(type);
        return new(FieldsOf(stored).Where(field => IsUnread(field.Key, field.Value)));

        bool IsUnread(string name, JsonElement value)
        {
            if (JsonContract.Match(stored, name, type) is not { } property)
            {
                bool isReference = type.Options.ReferenceHandler is not null && name is "$id" or "$ref";
                return !keepsUnknown && !isReference;
            }

            if (JsonContract.IsRead(property, type) || !JsonContract.HoldsState(property))
            {
                return false;
            }

            // A property that differs between two reads, such as a time stamp, is meant to be replaced.
            return !AsRead(stored, type).TryGetProperty(name, out JsonElement read)
                || (!JsonElement.DeepEquals(read, value) && IsReadAs(stored, type, name, read));
        }
    }

    public static bool IsReadAs(JsonElement stored, JsonTypeInfo type, string name, JsonElement value) =>
        AsRead(stored, type).TryGetProperty(name, out JsonElement read) && JsonElement.DeepEquals(read, value);

    /// <summary>What the application has seen of a stored value. One with references cannot be read alone.</summary>
    public static JsonElement AsRead(JsonElement stored, JsonTypeInfo type) =>
        type.Options.ReferenceHandler is not null && stored.GetRawText().Contains("\"$ref\"", StringComparison.Ordinal)
            ? stored
            : JsonSerializer.SerializeToElement(stored.Deserialize(type), type);

    /// <summary>Of a repeated name the last value counts, as for the serializer.</summary>
    public static OrderedDictionary<string, JsonElement> FieldsOf(JsonElement value)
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

    /// <summary>The stored object is undefined if the written one is new.</summary>
    public void OnWritten(JsonElement stored, JsonElement written, JsonTypeInfo type, bool hasUnread)
    {
        string? asRead = stored.ValueKind == JsonValueKind.Undefined ? null : TextOf(AsRead(stored, type));
        string text = TextOf(written);
        if (asRead != text)
        {
            _arrivals.Add((type, text));
        }

        _written.Add(written, type, isNew: asRead is null);
        if (asRead is not null && hasUnread && _accounts.TryGetValue((type, asRead), out Account? account))
        {
            account.Kept++;
            account.Unchanged += asRead == text ? 1 : 0;
        }
    }

    public void CheckNoneMoved()
    {
        foreach (((JsonTypeInfo type, string asRead), Account account) in _accounts)
        {
            int removed = account.Owners.Count(_written.Lack);
            bool mayBeReplaced = account.Kept + removed < account.Owners.Count && _written.HasNew(type);
            bool mayBeMoved = account.Unchanged < account.Owners.Count && _arrivals.Contains((type, asRead));
            if (mayBeReplaced || mayBeMoved)
            {
                throw Ambiguous(account.Field, type);
            }
        }
    }

    /// <summary>The name of any such field.</summary>
    public string FirstName() => _accounts.Values.First().Field;

    /// <summary>A text that is equal for equal values, whatever their indentation and metadata.</summary>
    public static string TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => $"[{string.Join(',', value.EnumerateArray().Select(TextOf))}]",
        JsonValueKind.Object => $"({string.Join(',', value.EnumerateObject().Where(IsData).Select(TextOf))})",
        _ => value.GetRawText(),
    };

    public static string? IdOf(JsonElement item) => FieldsOf(item)
        .Where(static field => IsId(field.Key)).Select(static field => field.Value.ToString()).FirstOrDefault();

    /// <summary>Null = none is stored, so the application has seen a default.</summary>
    public static string? IdAsRead(JsonElement stored, JsonTypeInfo type) =>
        string.IsNullOrEmpty(IdOf(stored)) ? null : IdOf(AsRead(stored, type));

    public static string TextWithoutId(JsonElement item) =>
        string.Join(',', item.EnumerateObject().Where(static one => IsData(one) && !IsId(one.Name)).Select(TextOf));

    private static bool IsId(string name) => name.Equals("id", StringComparison.OrdinalIgnoreCase);

    private static string TextOf(JsonProperty field) => $"{field.Name}:{TextOf(field.Value)}";

    private static bool IsData(JsonProperty field) => field.Name is not ("$id" or "$type");

    private void Collect(JsonElement stored, JsonTypeInfo? declared, IdentifiedObject? owner, bool isRoot = false)
    {
        if (JsonContract.Of(stored, declared) is not { } type)
        {
            return;
        }

        foreach (JsonElement item in JsonContract.ItemsOf(stored, type))
        {
            Collect(item, JsonContract.OfItems(type), owner);
        }

        if (!JsonContract.IsObject(stored, type))
        {
            return;
        }

        if (!isRoot && IdAsRead(stored, type) is { } id)
        {
            owner = new IdentifiedObject(type, id, TextWithoutId(AsRead(stored, type)), owner);
        }

        string? discriminator = declared?.PolymorphismOptions?.TypeDiscriminatorPropertyName;
        if (Of(stored, type).Keys.FirstOrDefault(name => name != discriminator) is { } unread)
        {
            (JsonTypeInfo, string) key = (type, TextOf(AsRead(stored, type)));
            _accounts.TryAdd(key, new Account(unread));
            _accounts[key].Owners.Add(owner);
        }

        foreach (JsonPropertyInfo property in type.Properties.Where(one => JsonContract.IsRead(one, type)))
        {
            stored.TryGetProperty(property.Name, out JsonElement inner);
            Collect(inner, JsonContract.Of(property), owner);
        }
    }

    private sealed record Account(string Field)
    {
        /// <summary>For each of these equal objects, the nearest with an id, which may be itself.</summary>
        public List<IdentifiedObject?> Owners { get; } = [];

        public int Kept { get; set; }

        public int Unchanged { get; set; }
    }
}
