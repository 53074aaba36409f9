using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client;

/// <summary>
/// Values as JSON. Without options they are written as web APIs write them (<see cref="JsonSerializerOptions.Web"/>).
/// The methods that take a <see cref="JsonTypeInfo{T}"/>, as source generation makes them, also work in programs that
/// are trimmed or compiled ahead of time. A value that is no JSON of the type throws <see cref="JsonException"/>.
/// </summary>
public static partial class KvJsonExtensions
{
    private const string Reflects = "JSON of types that are found at run time; give a JsonTypeInfo<T> instead.";

    /// <summary>Reads a value; default when the key does not exist or holds a JSON null.</summary>
    public static async ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, string key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(type);
        return Read(await client.GetAsync(key, cancellationToken).ConfigureAwait(false), type);
    }

    /// <inheritdoc cref="GetJsonAsync{T}(IKvClient, string, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client,
        string key,
        JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, TypeOf<T>(options), cancellationToken);

    /// <summary>Sets a key to a value.</summary>
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, string key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(type);
        return client.PutAsync(key, JsonSerializer.SerializeToUtf8Bytes(value, type), cancellationToken);
    }

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, string, T, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client,
        string key,
        T value,
        JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(options), cancellationToken);

    /// <summary>
    /// Sets a key to what <paramref name="change"/> makes of its value, default when it does not exist, and returns
    /// that.
    /// See <see cref="KvUpdateExtensions.UpdateAsync(IKvClient, string, Func{byte[], byte[]}, CancellationToken)"/>:
    /// <paramref name="change"/> may be called several times.
    /// </summary>
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client,
        string key,
        Func<T?, T> change,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        ChangeAsync(client, key, change, type, PutOptions.Default, cancellationToken);

    /// <inheritdoc cref="UpdateJsonAsync{T}(IKvClient, string, Func{T, T}, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client,
        string key,
        Func<T?, T> change,
        JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(options), cancellationToken);

    private static async ValueTask<T> ChangeAsync<T>(
        IKvClient client,
        KvBytes key,
        Func<T?, T> change,
        JsonTypeInfo<T> type,
        PutOptions options,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        ArgumentNullException.ThrowIfNull(type);
        T changed = default!;
        await client.UpdateAsync(
            key,
            held => JsonSerializer.SerializeToUtf8Bytes(changed = change(Read(held, type)), type),
            options,
            cancellationToken).ConfigureAwait(false);
        return changed;
    }

    private static T? Read<T>(byte[]? value, JsonTypeInfo<T> type) =>
        value is null ? default : JsonSerializer.Deserialize(value, type);

    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    private static JsonTypeInfo<T> TypeOf<T>(JsonSerializerOptions? options)
    {
        options ??= JsonSerializerOptions.Web;
        options.MakeReadOnly(populateMissingResolver: true);
        return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
    }
}
