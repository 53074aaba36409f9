using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Core;

/// <summary>Finds the stored fields that a type does not read, and logs when an update drops some.</summary>
internal sealed class UnreadFields
{
    private static readonly ConditionalWeakTable<Type, string> Logged = [];

    // By type: the stored objects with such fields that the update has not continued yet, and one field's name.
    private readonly Dictionary<JsonTypeInfo, (int Count, string Name)> _left = [];
    private readonly HashSet<JsonTypeInfo> _writtenNew = [];

    public UnreadFields(JsonElement document, JsonTypeInfo type) => Collect(document, type);

    public bool Exist => _left.Count > 0;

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

    public void OnContinued(JsonTypeInfo type)
    {
        if (_left.TryGetValue(type, out (int Count, string Name) left))
        {
            _left[type] = left with { Count = left.Count - 1 };
        }
    }

    public void OnDropped(JsonTypeInfo type, string name)
    {
        _left[type] = (_left.GetValueOrDefault(type).Count + 1, name);
        _writtenNew.Add(type);
    }

    public void OnWrittenNew(JsonTypeInfo type) => _writtenNew.Add(type);

    /// <summary>An object that is gone with no new one of its type was removed on purpose.</summary>
    public void LogDropped(ILoggerFactory? loggers)
    {
        foreach ((JsonTypeInfo type, (int count, string name)) in _left)
        {
            if (loggers is not null && count > 0 && _writtenNew.Contains(type) && Logged.TryAdd(type.Type, name))
            {
                loggers.CreateLogger("Kv.Client").LogWarning(
                    "an update has dropped fields that {Type} does not read, such as {Field}. To keep them, give the "
                        + "type a constant id or [JsonExtensionData]. This is logged once",
                    PendingWork.NameOf(type.Type), JsonEncodedText.Encode(name));
            }
        }
    }

    private void Collect(JsonElement stored, JsonTypeInfo? declared)
    {
        if (stored.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)
            || JsonContract.Of(stored, declared) is not { } type)
        {
            return;
        }

        foreach (JsonElement item in JsonContract.ItemsOf(stored, type))
        {
            Collect(item, JsonContract.OfItems(type));
        }

        if (!JsonContract.IsObject(stored, type))
        {
            return;
        }

        string? discriminator = declared?.PolymorphismOptions?.TypeDiscriminatorPropertyName;
        if (Of(stored, type).Keys.FirstOrDefault(name => name != discriminator) is { } unread)
        {
            _left[type] = (_left.GetValueOrDefault(type).Count + 1, unread);
        }

        foreach (JsonPropertyInfo property in type.Properties.Where(one => JsonContract.IsRead(one, type)))
        {
            stored.TryGetProperty(property.Name, out JsonElement inner);
            Collect(inner, JsonContract.Of(property));
        }
    }
}
