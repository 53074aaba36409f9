// JSON under the rule of all operations: a key is text or bytes, options are optional, and the token comes last. These
// overloads have a lower priority, so a call that compiled without them keeps its meaning.
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Kv.Client.Core;
using static Kv.Client.Core.JsonValues;

namespace Kv.Client;

public static partial class KvJsonExtensions
{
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
    [OverloadResolutionPriority(-1)]
    public static async ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        Read(await client.GetAsync(key.NotNull(), options: null, cancellationToken).ConfigureAwait(false), type);

    /// <inheritdoc cref="GetJsonAsync{T}(IKvClient, KvBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, TypeOf<T>(options), cancellationToken);

    /// <inheritdoc cref="GetJsonAsync{T}(IKvClient, KvBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetJsonAsync(key, TypeOf<T>(null), cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, type, PutOptions.Default, cancellationToken);

    /// <summary>Sets a key to a value as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to serialize.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="options">Sets or keeps the TTL.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The receipt, with the key's new revision.</returns>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonTypeInfo<T> type, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(key.NotNull(), Write(value, type), options, cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(options), cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, CancellationToken cancellationToken) =>
        client.PutJsonAsync(key, value, TypeOf<T>(null), cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(null), options, cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonSerializerOptions? serializer, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(serializer), options, cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, type, PutOptions.Default, cancellationToken);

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
    /// <param name="options">Sets or keeps the TTL.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonTypeInfo<T> type, PutOptions options,
        CancellationToken cancellationToken = default) =>
        ChangeAsync(client, key, change, type, options, cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(options), cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, CancellationToken cancellationToken) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(null), cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(null), options, cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonSerializerOptions? serializer, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(serializer), options, cancellationToken);

    /// <summary>Reads the value of a key as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="transaction">The transaction.</param>
    /// <param name="key">The key.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <returns>
    /// The value, or the default of <typeparamref name="T"/> if the key does not exist or holds a JSON null.
    /// </returns>
    /// <exception cref="JsonException">The value is not JSON of this type.</exception>
    public static async ValueTask<T?> GetJsonAsync<T>(
        this KvTransaction transaction, KvBytes key, JsonTypeInfo<T> type) =>
        Read(await transaction.GetAsync(key).ConfigureAwait(false), type);

    /// <inheritdoc cref="GetJsonAsync{T}(KvTransaction, KvBytes, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this KvTransaction transaction, KvBytes key, JsonSerializerOptions? options = null) =>
        transaction.GetJsonAsync(key, TypeOf<T>(options));

    /// <summary>Sets a key to a value as JSON when the transaction commits.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="transaction">The transaction.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to serialize.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="options">Sets or keeps the TTL.</param>
    public static void PutJson<T>(
        this KvTransaction transaction, KvBytes key, T value, JsonTypeInfo<T> type, PutOptions? options = null) =>
        transaction.Put(key, Write(value, type), options);

    /// <inheritdoc cref="PutJson{T}(KvTransaction, KvBytes, T, JsonTypeInfo{T}, PutOptions?)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static void PutJson<T>(
        this KvTransaction transaction, KvBytes key, T value, PutOptions? options = null) =>
        transaction.PutJson(key, value, TypeOf<T>(null), options);

    /// <inheritdoc cref="PutJson{T}(KvTransaction, KvBytes, T, JsonTypeInfo{T}, PutOptions?)"/>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static void PutJson<T>(
        this KvTransaction transaction, KvBytes key, T value, JsonSerializerOptions? serializer,
        PutOptions? options = null) =>
        transaction.PutJson(key, value, TypeOf<T>(serializer), options);

    /// <summary>Reads the value of a key as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="view">The view.</param>
    /// <param name="key">The key.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>
    /// The value, or the default of <typeparamref name="T"/> if the key does not exist or holds a JSON null.
    /// </returns>
    /// <exception cref="JsonException">The value is not JSON of this type.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static async ValueTask<T?> GetJsonAsync<T>(
        this KvView view, KvBytes key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        Read(await view.GetAsync(key, cancellationToken).ConfigureAwait(false), type);

    /// <inheritdoc cref="GetJsonAsync{T}(KvView, KvBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this KvView view, KvBytes key, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        view.GetJsonAsync(key, TypeOf<T>(options), cancellationToken);

    /// <inheritdoc cref="GetJsonAsync{T}(KvView, KvBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this KvView view, KvBytes key, CancellationToken cancellationToken) =>
        view.GetJsonAsync(key, TypeOf<T>(null), cancellationToken);
}
