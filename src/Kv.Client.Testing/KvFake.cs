using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Testing;

/// <summary>
/// A cluster for unit tests: one store in memory, and <see cref="Client"/>, the client that programs use, over it.
/// Every operation, limit and error is as with a real cluster; there is no network, disk or process. Regions can be
/// split, and the store can fall silent or lose its answers. Safe for use by any number of threads.
/// </summary>
public sealed class KvFake : IAsyncDisposable, IDisposable
{
    /// <summary>Where the store pretends to be; nothing listens there.</summary>
    internal const string Address = "fake.invalid:7400";

    private readonly MemoryStore _store;

    /// <summary>
    /// Makes an empty cluster and a client of it. <paramref name="configure"/> sets the client's options, above all a
    /// short <see cref="KvClientOptions.OperationTimeout"/> for tests of what goes wrong.
    /// </summary>
    public KvFake(Action<KvClientOptions>? configure = null)
    {
        // Without a window no request has to back off, which would need the clock.
        var options = new KvClientOptions
        {
            Seeds = [Address],
            CancelsAsCanceled = true,
            InFlightPerStoreMax = int.MaxValue,
            InFlightBytesPerStoreMax = int.MaxValue,
        };
        configure?.Invoke(options);
        _store = new MemoryStore(options.Clock);
        Client = KvClient.Create(options, (_, sink) =>
        {
            var transport = new Transport(this, sink);
            return new KvClient.OwnedTransport(transport, transport);
        });
    }

    /// <summary>A client of the cluster; the same for all of the test.</summary>
    public KvClient Client { get; }

    /// <summary>
    /// Whether the store takes requests and neither executes nor answers them, as a process that hangs. Operations end
    /// by their timeout; writes as undetermined, since nobody can know.
    /// </summary>
    public bool IsSilent { get; set; }

    /// <summary>
    /// Whether the store cannot be reached. Operations end by their timeout, and nothing was written. When it can be
    /// again, the client finds that out within a second.
    /// </summary>
    public bool IsUnreachable { get; set; }

    /// <summary>
    /// Whether the store executes writes and their answers are lost. They end as undetermined, and did take effect.
    /// </summary>
    public bool LosesAnswers { get; set; }

    /// <summary>
    /// Cuts the region that holds <paramref name="key"/> in two: the key is the first of the new one. Batches over both
    /// are no longer atomic.
    /// </summary>
    public void Split(KvBytes key) => _store.Split(key.Memory);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Client.DisposeAsync();

    /// <inheritdoc/>
    public void Dispose() => Client.Dispose();

    /// <summary>Answers at once, on the thread that sends.</summary>
    private sealed class Transport(KvFake fake, IClientTransportSink sink) : IClientTransport, IAsyncDisposable
    {
        public void Send(string address, PipelineRequest message)
        {
            if (fake.IsUnreachable)
            {
                sink.OnNotSent(address, message, "the fake store is unreachable");
                return;
            }

            if (fake.IsSilent)
            {
                return;
            }

            PipelineResponse answer = fake._store.Answer(message);
            if (fake.LosesAnswers
                && message.Requests.Any(static request => request is not { Write: null, Step: null }))
            {
                sink.OnDisconnected(address, "the fake store lost its answers");
            }
            else
            {
                sink.OnResponses(address, answer);
            }
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
