using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using static Kv.Client.Core.JsonValues;

namespace Kv.Client;

/// <summary>
/// Reads and writes values as JSON, by default with <see cref="JsonSerializerOptions.Web"/>. The overloads that take a
/// <see cref="JsonTypeInfo{T}"/> also work in trimmed and ahead-of-time compiled programs. Reads match names
/// regardless of case, underscores and hyphens.
/// </summary>
public static class KvJsonExtensions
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
    public static async ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        Read(await client.GetAsync(key, options: null, cancellationToken).ConfigureAwait(false), type);

    /// <inheritdoc cref="GetJsonAsync{T}(IKvClient, KvBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, TypeOf<T>(options), cancellationToken);

    /// <inheritdoc cref="GetJsonAsync{T}(IKvClient, KvBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetJsonAsync(key, TypeOf<T>(null), cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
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
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonTypeInfo<T> type, PutOptions? options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(key, Write(value, type), options, cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(options), cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, CancellationToken cancellationToken) =>
        client.PutJsonAsync(key, value, TypeOf<T>(null), cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, PutOptions? options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(null), options, cancellationToken);

    /// <inheritdoc cref="PutJsonAsync{T}(IKvClient, KvBytes, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonSerializerOptions? serializer, PutOptions? options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(serializer), options, cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, type, PutOptions.Default, cancellationToken);

    /// <summary>
    /// Replaces a JSON value with the result of a function, using compare-and-swap. The function runs again after a
    /// conflict, so it must have no side effects. Stored fields that the type does not read are kept; see
    /// <see cref="PutOptions.ReplaceDocument"/>.
    /// </summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">
    /// Computes the new value from the current one, which is the default if the key does not exist.
    /// </param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="options">Sets or removes the TTL, which is otherwise kept.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="JsonException">
    /// An object without an id has fields that the type does not read, and was changed, or may have been
    /// replaced in its list. Nothing was written.
    /// </exception>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public static async ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonTypeInfo<T> type, PutOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        ArgumentNullException.ThrowIfNull(type);
        ArgumentNullException.ThrowIfNull(options);
        T changed = default!;
        await client.UpdateAsync(
            key,
            held => Update(held, value => changed = change(value), type, options),
            options with { ReplaceDocument = false },
            cancellationToken).ConfigureAwait(false);
        return changed;
    }

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(options), cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, CancellationToken cancellationToken) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(null), cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(null), options, cancellationToken);

    /// <inheritdoc
    ///     cref="UpdateJsonAsync{T}(IKvClient, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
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
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static void PutJson<T>(
        this KvTransaction transaction, KvBytes key, T value, JsonSerializerOptions? serializer,
        PutOptions? options = null) =>
        transaction.PutJson(key, value, TypeOf<T>(serializer), options);

    /// <summary>
    /// Changes a JSON value in a transaction. Unlike a get and a put, it keeps stored fields that the type does not
    /// read.
    /// </summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="transaction">The transaction.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">
    /// Computes the new value from the current one, which is the default if the key does not exist.
    /// </param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <param name="options">Sets or removes the TTL, which is otherwise kept.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="JsonException">
    /// An object without an id has fields that the type does not read, and was changed, or may have been
    /// replaced in its list. Nothing was written.
    /// </exception>
    public static async ValueTask<T> UpdateJsonAsync<T>(
        this KvTransaction transaction, KvBytes key, Func<T?, T> change, JsonTypeInfo<T> type,
        PutOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(change);
        ArgumentNullException.ThrowIfNull(type);
        T changed = default!;

        // The change is a part of the transaction's function, so it runs in that function's context.
        byte[]? held = await transaction.GetAsync(key);
        options = (options ?? PutOptions.Default).ForUpdate();
        transaction.Put(key, Update(held, value => changed = change(value), type, options), options);
        return changed;
    }

    /// <inheritdoc cref="UpdateJsonAsync{T}(KvTransaction, KvBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions)"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this KvTransaction transaction, KvBytes key, Func<T?, T> change, JsonSerializerOptions? serializer = null,
        PutOptions? options = null) =>
        transaction.UpdateJsonAsync(key, change, TypeOf<T>(serializer), options);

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
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this KvView view, KvBytes key, CancellationToken cancellationToken) =>
        view.GetJsonAsync(key, TypeOf<T>(null), cancellationToken);
}
