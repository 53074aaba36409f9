// JSON under the rule of all operations: a key is text or bytes, options are optional, and the token comes last. These
// overloads have a lower priority, so a call that compiled without them keeps its meaning.
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Kv.Client.Core;

namespace Kv.Client;

public static partial class KvJsonExtensions
{
    /// <summary>Reads a value as JSON; default if the key does not exist.</summary>
    [OverloadResolutionPriority(-1)]
    public static async ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        Read(await client.GetAsync(key.NotNull(), options: null, cancellationToken).ConfigureAwait(false), type);

    /// <summary>Reads a value as JSON; default if the key does not exist.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, TypeOf<T>(options), cancellationToken);

    /// <summary>Reads a value as JSON; default if the key does not exist.</summary>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetJsonAsync(key, TypeOf<T>(null), cancellationToken);

    /// <summary>Sets a key to a value as JSON.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, type, PutOptions.Default, cancellationToken);

    /// <summary>Sets a key to a value as JSON; <paramref name="options"/> set or keep the TTL.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonTypeInfo<T> type, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(key.NotNull(), JsonSerializer.SerializeToUtf8Bytes(value, type), options, cancellationToken);

    /// <summary>Sets a key to a value as JSON.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(options), cancellationToken);

    /// <summary>Sets a key to a value as JSON.</summary>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, CancellationToken cancellationToken) =>
        client.PutJsonAsync(key, value, TypeOf<T>(null), cancellationToken);

    /// <summary>Sets a key to a value as JSON; <paramref name="options"/> set or keep the TTL.</summary>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(null), options, cancellationToken);

    /// <summary>Sets a key to a value as JSON; <paramref name="options"/> set or keep the TTL.</summary>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<WriteReceipt> PutJsonAsync<T>(
        this IKvClient client, KvBytes key, T value, JsonSerializerOptions? serializer, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeOf<T>(serializer), options, cancellationToken);

    /// <summary>Replaces a JSON value by the result of a function, which may run several times.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, type, PutOptions.Default, cancellationToken);

    /// <summary>Replaces a JSON value by the result of a function, and sets or keeps the TTL.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonTypeInfo<T> type, PutOptions options,
        CancellationToken cancellationToken = default) =>
        ChangeAsync(client, key, change, type, options, cancellationToken);

    /// <summary>Replaces a JSON value by the result of a function, which may run several times.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(options), cancellationToken);

    /// <summary>Replaces a JSON value by the result of a function, which may run several times.</summary>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, CancellationToken cancellationToken) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(null), cancellationToken);

    /// <summary>Replaces a JSON value by the result of a function, and sets or keeps the TTL.</summary>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(null), options, cancellationToken);

    /// <summary>Replaces a JSON value by the result of a function, and sets or keeps the TTL.</summary>
    [OverloadResolutionPriority(-2)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKvClient client, KvBytes key, Func<T?, T> change, JsonSerializerOptions? serializer, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, change, TypeOf<T>(serializer), options, cancellationToken);

    /// <summary>Reads a value as JSON in a transaction; default if the key does not exist.</summary>
    public static async ValueTask<T?> GetJsonAsync<T>(
        this KvTransaction transaction, KvBytes key, JsonTypeInfo<T> type) =>
        Read(await transaction.GetAsync(key).ConfigureAwait(false), type);

    /// <summary>Reads a value as JSON in a transaction; default if the key does not exist.</summary>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this KvTransaction transaction, KvBytes key, JsonSerializerOptions? options = null) =>
        transaction.GetJsonAsync(key, TypeOf<T>(options));

    /// <summary>Sets a key to a value as JSON in a transaction.</summary>
    public static void PutJson<T>(
        this KvTransaction transaction, KvBytes key, T value, JsonTypeInfo<T> type, PutOptions? options = null) =>
        transaction.Put(key, JsonSerializer.SerializeToUtf8Bytes(value, type), options);

    /// <summary>Sets a key to a value as JSON in a transaction.</summary>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static void PutJson<T>(
        this KvTransaction transaction, KvBytes key, T value, PutOptions? options = null) =>
        transaction.PutJson(key, value, TypeOf<T>(null), options);

    /// <summary>Sets a key to a value as JSON in a transaction.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static void PutJson<T>(
        this KvTransaction transaction, KvBytes key, T value, JsonSerializerOptions? serializer,
        PutOptions? options = null) =>
        transaction.PutJson(key, value, TypeOf<T>(serializer), options);

    /// <summary>Reads a value as JSON from a view; default if the key did not exist.</summary>
    public static async ValueTask<T?> GetJsonAsync<T>(
        this KvView view, KvBytes key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        Read(await view.GetAsync(key, cancellationToken).ConfigureAwait(false), type);

    /// <summary>Reads a value as JSON from a view; default if the key did not exist.</summary>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this KvView view, KvBytes key, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        view.GetJsonAsync(key, TypeOf<T>(options), cancellationToken);

    /// <summary>Reads a value as JSON from a view; default if the key did not exist.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<T?> GetJsonAsync<T>(
        this KvView view, KvBytes key, CancellationToken cancellationToken) =>
        view.GetJsonAsync(key, TypeOf<T>(null), cancellationToken);
}
