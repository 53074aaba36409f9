using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Kv.Orleans.Clustering;
using Kv.Orleans.Reminders;

namespace Kv.Orleans;

/// <summary>The stored form of membership and reminders. Later releases must read these names.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(StoredMembership))]
[JsonSerializable(typeof(StoredReminder))]
[JsonSerializable(typeof(DateTime))]
internal sealed partial class StoredJson : JsonSerializerContext
{
    /// <exception cref="InvalidDataException">The value was not written by these providers.</exception>
    public static T Read<T>(string key, ReadOnlySpan<byte> value, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(value, type) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"the key {key} does not hold what Orleans stored there: {e.Message}", e);
        }
    }
}
