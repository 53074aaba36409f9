using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using static Kv.Client.Core.JsonValues;

namespace Kv.Client.Queues;

/// <summary>Jobs whose payload is a document, by the rules of <see cref="KvJsonExtensions"/>.</summary>
public static class KvQueueJsonExtensions
{
    /// <inheritdoc cref="KvQueue.EnqueueAsync"/>
    public static ValueTask<string> EnqueueJsonAsync<T>(
        this KvQueue queue, T payload, JsonTypeInfo<T> type, TimeSpan delay = default,
        CancellationToken cancellationToken = default) =>
        queue.EnqueueAsync(Write(payload, type), delay, cancellationToken);

    /// <inheritdoc cref="KvQueue.EnqueueAsync"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static ValueTask<string> EnqueueJsonAsync<T>(
        this KvQueue queue, T payload, TimeSpan delay = default, JsonSerializerOptions? options = null,
        CancellationToken cancellationToken = default) =>
        queue.EnqueueJsonAsync(payload, TypeOf<T>(options), delay, cancellationToken);

    /// <inheritdoc cref="KvQueue.Enqueue"/>
    public static string EnqueueJson<T>(
        this KvQueue queue, KvTransaction transaction, T payload, JsonTypeInfo<T> type, TimeSpan delay = default) =>
        queue.Enqueue(transaction, Write(payload, type), delay);

    /// <inheritdoc cref="KvQueue.Enqueue"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static string EnqueueJson<T>(
        this KvQueue queue, KvTransaction transaction, T payload, TimeSpan delay = default,
        JsonSerializerOptions? options = null) =>
        queue.EnqueueJson(transaction, payload, TypeOf<T>(options), delay);

    /// <summary>Reads the payload of a job as JSON.</summary>
    /// <typeparam name="T">The type of the document.</typeparam>
    /// <param name="job">The job.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <returns>The document.</returns>
    /// <exception cref="JsonException">The payload is null, or is not JSON of this type.</exception>
    public static T ReadJson<T>(this KvJob job, JsonTypeInfo<T> type) =>
        Read(job.Payload.Memory, type) ?? throw new JsonException("the job's payload is null");

    /// <inheritdoc cref="ReadJson{T}(KvJob, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static T ReadJson<T>(this KvJob job, JsonSerializerOptions? options = null) =>
        job.ReadJson(TypeOf<T>(options));
}
