using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>Converts between values and stored JSON, for all methods of the client.</summary>
internal static class JsonValues
{
    public const string Reflects = "JSON of types that are found at run time; give a JsonTypeInfo<T> instead.";

    public static byte[] Write<T>(T value, JsonTypeInfo<T> type)
    {
        // The JSON of a task would replace the value with the task's properties.
        if (PendingWork.HasAwaitable(value))
        {
            throw new ArgumentException(
                $"the value is or holds a task ({PendingWork.NameOf(value!.GetType())}); await it first",
                nameof(value));
        }

        byte[] json = JsonSerializer.SerializeToUtf8Bytes(value, type);
        if (json.AsSpan().IndexOf("{}"u8) >= 0)
        {
            using JsonDocument written = StoredJson.Parse(json, type);
            JsonTypeInfo? actual =
                type.Type == typeof(object) ? JsonContract.Find(type.Options, value!.GetType()) : type;
            CheckEmptyObjects(written.RootElement, actual);
        }

        return json;
    }

    public static T? Read<T>(byte[]? value, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return value is null ? default : Read(value.AsMemory(), type);
    }

    public static T? Read<T>(ReadOnlyMemory<byte> value, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return JsonSerializer.Deserialize(new StoredJson(value, type).Bytes.Span, type);
    }

    public static byte[] Update<T>(byte[]? held, Func<T?, T> change, JsonTypeInfo<T> type, PutOptions options)
    {
        if (held is null || options.ReplaceDocument)
        {
            return Write(change(Read(held, type)), type);
        }

        var stored = new StoredJson(held, type);
        T changed = change(JsonSerializer.Deserialize(stored.Bytes.Span, type));
        return JsonUpdate.Merge(stored, Write(changed, type), type);
    }

    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static JsonTypeInfo<T> TypeOf<T>(JsonSerializerOptions? options)
    {
        options ??= JsonSerializerOptions.Web;
        options.MakeReadOnly(populateMissingResolver: true);
        return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
    }

    private static void CheckEmptyObjects(JsonElement value, JsonTypeInfo? declared)
    {
        if (JsonContract.Of(value, declared) is not { } type)
        {
            return;
        }

        foreach (JsonElement item in JsonContract.ItemsOf(value, type))
        {
            CheckEmptyObjects(item, JsonContract.OfItems(type));
        }

        if (!JsonContract.IsObject(value, type))
        {
            return;
        }

        if (value.GetPropertyCount() == 0)
        {
            JsonContract.CheckNotOnlyFields(type);
        }

        foreach (JsonPropertyInfo property in type.Properties.Where(one => JsonContract.IsRead(one, type)))
        {
            value.TryGetProperty(property.Name, out JsonElement inner);
            CheckEmptyObjects(inner, JsonContract.Of(property));
        }
    }
}
