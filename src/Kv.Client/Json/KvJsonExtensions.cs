using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// Reads and writes values as JSON, by default with <see cref="JsonSerializerOptions.Web"/>. The overloads that take a
/// <see cref="JsonTypeInfo{T}"/> also work in trimmed and ahead-of-time compiled programs.
/// </summary>
public static partial class KvJsonExtensions
{
    private const string Reflects = "JSON of types that are found at run time; give a JsonTypeInfo<T> instead.";

    /// <summary>Reads the value of a key as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>
    /// The value, or the default of <typeparamref name="T"/> if the key does not exist or holds a JSON null.
    /// </returns>
    /// <exception cref="JsonException">The value is not JSON of this type.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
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

    /// <summary>Sets a key to a value as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to serialize.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The receipt, with the key's new revision.</returns>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, string key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(type);
        return client.PutAsync(key, Write(value, type), cancellationToken);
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
    /// Replaces a JSON value with the result of a function, using compare-and-swap. The function runs again after a
    /// conflict, so it must have no side effects.
    /// </summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">
    /// Computes the new value from the current one, which is the default if the key does not exist.
    /// </param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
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
            held => Write(changed = change(Read(held, type)), type),
            options,
            cancellationToken).ConfigureAwait(false);
        return changed;
    }

    /// <summary>The JSON of a task would replace the value with the task's properties.</summary>
    private static byte[] Write<T>(T value, JsonTypeInfo<T> type) => PendingWork.HasAwaitable(value)
        ? throw new ArgumentException(
            $"the value is or holds a task ({PendingWork.NameOf(value!.GetType())}); await it first", nameof(value))
        : JsonSerializer.SerializeToUtf8Bytes(value, type);

    private static T? Read<T>(byte[]? value, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return value is null ? default : JsonSerializer.Deserialize(value, type);
    }

    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    private static JsonTypeInfo<T> TypeOf<T>(JsonSerializerOptions? options)
    {
        options ??= JsonSerializerOptions.Web;
        options.MakeReadOnly(populateMissingResolver: true);
        return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
    }
}
