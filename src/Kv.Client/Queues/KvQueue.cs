using System.Diagnostics;
using System.Runtime.CompilerServices;
using Kv.Client.Core;

namespace Kv.Client.Queues;

/// <summary>
/// A work queue. Each job runs at least once, in no fixed order, and is retried until it becomes a dead letter. This
/// type is thread-safe, and holds no resources.
/// </summary>
public sealed class KvQueue
{
    /// <summary>The maximum size of a job's payload: 64 KiB.</summary>
    public const int PayloadBytesMax = Protocol.JobFormat.PayloadBytesMax;

    internal static readonly TimeSpan DelayMax = TimeSpan.FromDays(3_650);

    /// <summary>Names a queue, which needs no creation in the cluster.</summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The name, of 1 to 256 bytes. The queue's keys begin with <c>NAME#queue/</c>.</param>
    public KvQueue(IKvClient client, string name)
    {
        ArgumentNullException.ThrowIfNull(client);
        Client = client;
        Name = name;
        Keys = new QueueKeys(name);
        Clock = KvClient.Inside(client)?.Options.Clock ?? TimeProvider.System;
    }

    /// <summary>Gets the queue's name.</summary>
    public string Name { get; }

    internal IKvClient Client { get; }

    internal QueueKeys Keys { get; }

    internal TimeProvider Clock { get; init; }

    /// <summary>Adds a job.</summary>
    /// <param name="payload">The job's data, of up to 64 KiB.</param>
    /// <param name="delay">The time before the job may run, up to 3,650 days.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The job's id.</returns>
    /// <exception cref="KvUndeterminedException">The job may or may not have been added.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public async ValueTask<string> EnqueueAsync(
        KvBytes payload, TimeSpan delay = default, CancellationToken cancellationToken = default)
    {
        (string id, KvBytes key, KvBytes value) = NewJob(payload, delay);
        await Client.PutAsync(key, value, cancellationToken).ConfigureAwait(false);
        return id;
    }

    /// <summary>Adds a job if a transaction commits. It causes no conflict.</summary>
    /// <param name="transaction">A transaction on the queue's cluster.</param>
    /// <param name="payload">The job's data, of up to 64 KiB.</param>
    /// <param name="delay">The time before the job may run, up to 3,650 days.</param>
    /// <returns>The job's id, which differs in each run of the transaction's function.</returns>
    /// <exception cref="KvInvalidRequestException">The payload or the delay is over its limit.</exception>
    public string Enqueue(KvTransaction transaction, KvBytes payload, TimeSpan delay = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        (string id, KvBytes key, KvBytes value) = NewJob(payload, delay);
        transaction.For(Client).Put(key, value);
        return id;
    }

    /// <summary>Runs jobs on the thread pool until it is stopped. It waits through outages and denials.</summary>
    /// <param name="handler">
    /// Does one job. Returning completes the job, and throwing fails the attempt. Its token is canceled when the claim
    /// is lost, at its timeout, or when the time for a shutdown has passed.
    /// </param>
    /// <param name="options">The worker's options; null = the defaults.</param>
    /// <param name="cancellationToken">Stops the worker gracefully.</param>
    /// <returns>A task that completes when the worker has stopped and all its handlers have returned.</returns>
    /// <exception cref="KvException">An option is invalid, or the client was closed.</exception>
    public Task RunWorkerAsync(
        Func<KvJob, CancellationToken, Task> handler,
        KvWorkerOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return QueueWorker.RunAsync(
            this, handler, (options ?? new()).CheckedCopy(), log: null, cancellationToken, CancellationToken.None);
    }

    /// <summary>Counts the jobs. It reads all keys of the queue, and is not a snapshot.</summary>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The counts, and the oldest job.</returns>
    /// <exception cref="KvException">The request timed out, or was rejected.</exception>
    public async Task<KvQueueStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        long nowMs = Clock.GetUtcNow().ToUnixTimeMilliseconds();
        KvRange deadLetters = Keys.DeadLetters;
        var status = new KvQueueStatus();
        await foreach (KeyValueEntry row in Client
            .ScanAsync(Keys.All, keysOnly: true, cancellationToken: cancellationToken).ConfigureAwait(false))
        {
            if (deadLetters.Contains(row.Key))
            {
                status.Dead++;
            }
            else if (Keys.Parse(row.Key.Span) is { Id: { } id } key)
            {
                status.Count(id, key.DueMs, nowMs);
            }
        }

        return status;
    }

    /// <summary>Reads the jobs that have failed permanently, oldest first.</summary>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The dead letters.</returns>
    /// <exception cref="KvException">The request timed out, or was rejected.</exception>
    public async IAsyncEnumerable<KvDeadLetter> ReadDeadLettersAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (KeyValueEntry row in Client.ScanAsync(Keys.DeadLetters, cancellationToken).ConfigureAwait(false))
        {
            JobRecord record = JobRecord.Parse(row.Value) ?? new JobRecord { Payload = row.Value };
            yield return new KvDeadLetter(
                row.KeyText[Keys.Dead("").Length..], record.Attempts, record.Error ?? JobRecord.MalformedError,
                record.Payload);
        }
    }

    /// <summary>Makes a dead letter a job again, with all its attempts.</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>False if there is no such dead letter.</returns>
    /// <exception cref="KvException">The request timed out, or was rejected.</exception>
    public Task<bool> RetryDeadLetterAsync(string id, CancellationToken cancellationToken = default) =>
        TakeDeadLetterAsync(id, isRetried: true, cancellationToken);

    /// <summary>Deletes a dead letter.</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>False if there is no such dead letter.</returns>
    /// <exception cref="KvException">The request timed out, or was rejected.</exception>
    public Task<bool> RemoveDeadLetterAsync(string id, CancellationToken cancellationToken = default) =>
        TakeDeadLetterAsync(id, isRetried: false, cancellationToken);

    private async Task<bool> TakeDeadLetterAsync(string id, bool isRetried, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(id);

        // This function is not the caller's, so it must not wait for the caller's context.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return await Client.TransactAsync(
            async transaction =>
            {
                if (await transaction.GetAsync(Keys.Dead(id)).ConfigureAwait(false) is not { } value)
                {
                    return false;
                }

                transaction.Delete(Keys.Dead(id));
                if (isRetried)
                {
                    byte[] fresh = JobRecord.Parse(value) is { } record
                        ? new JobRecord { Payload = record.Payload, Traceparent = record.Traceparent }.ToBytes()
                        : value;
                    transaction.Put(Keys.Ready(QueueKeys.IsId(id) ? id : QueueKeys.NewId(Clock.GetUtcNow())), fresh);
                }

                return true;
            },
            cancellationToken).ConfigureAwait(false);
    }

    private (string Id, KvBytes Key, KvBytes Value) NewJob(KvBytes payload, TimeSpan delay)
    {
        DateTimeOffset now = Clock.GetUtcNow();
        string id = QueueKeys.NewId(now);
        string? trace = Activity.Current is { IdFormat: ActivityIdFormat.W3C } producer ? producer.Id : null;
        byte[] value = JobRecord.New(payload.NotNull(), trace).ToBytes();
        return (id, Keys.OfNewJob(id, now, delay), value);
    }
}
