using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Testing;

/// <summary>
/// A cluster for unit tests: one in-memory store under the real <see cref="Client"/>, without network, disk or process.
/// Operations, limits and errors are those of a real cluster. A test can split regions, hang the store or drop its
/// responses. This type is thread-safe.
/// </summary>
public sealed class KvFake : IAsyncDisposable, IDisposable
{
    /// <summary>Where the store pretends to be; nothing listens there.</summary>
    internal const string Address = "fake.invalid:7400";

    private readonly MemoryStore _store;

    /// <summary>Creates an empty cluster and its client.</summary>
    /// <param name="configure">
    /// Sets the client's options, such as a short <see cref="KvClientOptions.OperationTimeout"/> for failure tests.
    /// </param>
    public KvFake(Action<KvClientOptions>? configure = null)
    {
        // Without a window no request has to back off, which would need the clock.
        var options = new KvClientOptions
        {
            Seeds = [Address],
            CancelsAsCanceled = true,
            PausesBusyWatches = false,
            InFlightPerStoreMax = int.MaxValue,
            InFlightBytesPerStoreMax = int.MaxValue,
        };
        configure?.Invoke(options);
        _store = new MemoryStore(options.Clock);
        Client = KvClient.Create(options, (_, sink) =>
        {
            var transport = new Transport(this, sink, options.Clock);
            return new KvClient.OwnedTransport(transport, transport);
        });
    }

    /// <summary>Gets the client of this cluster.</summary>
    public KvClient Client { get; }

    /// <summary>
    /// Gets or sets whether the store hangs: it accepts requests, but neither executes them nor responds. Operations
    /// time out, and writes throw <see cref="KvUndeterminedException"/>.
    /// </summary>
    public bool IsSilent { get; set; }

    /// <summary>
    /// Gets or sets whether the store is unreachable. Operations time out, and nothing is written. The client
    /// reconnects within a second after the store is reachable again.
    /// </summary>
    public bool IsUnreachable { get; set; }

    /// <summary>
    /// Gets or sets whether the store executes writes but drops their responses. The writes take effect, and throw
    /// <see cref="KvUndeterminedException"/>.
    /// </summary>
    public bool LosesAnswers { get; set; }

    /// <summary>Splits the region that holds a key. A batch without a condition may then have two parts.</summary>
    /// <param name="key">The first key of the new region.</param>
    public void Split(KvBytes key) => _store.Split(key.Memory);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Client.DisposeAsync();

    /// <inheritdoc/>
    public void Dispose() => Client.Dispose();

    /// <summary>Answers at once, on the thread that sends.</summary>
    private sealed class Transport(KvFake fake, IClientTransportSink sink, TimeProvider clock)
        : IClientTransport, IAsyncDisposable
    {
        /// <summary>Watchers learn of expired keys after this time.</summary>
        private static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(250);

        private ITimer? _polls;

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
            if (fake._store.HasPolls && Volatile.Read(ref _polls) is null)
            {
                _polls = clock.CreateTimer(EndPolls, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                _polls.Change(PollTime, Timeout.InfiniteTimeSpan);
            }

            if (fake.LosesAnswers && message.Requests.Any(IsAwaitedWrite))
            {
                sink.OnDisconnected(address, "the fake store dropped the response");
            }
            else
            {
                sink.OnResponses(address, answer);
            }
        }

        public ValueTask DisposeAsync() => _polls?.DisposeAsync() ?? ValueTask.CompletedTask;

        /// <summary>The cleanup of an earlier transaction would retry, and keep later writes from being sent.</summary>
        private static bool IsAwaitedWrite(Request request) =>
            request.Write is not null || request.Step is { Kind: not (StepKind.Settle or StepKind.Forget) };

        private void EndPolls(object? state)
        {
            Interlocked.Exchange(ref _polls, null)?.Dispose();
            if (!fake.IsSilent && !fake.IsUnreachable)
            {
                sink.OnResponses(Address, fake._store.EndPolls());
            }
        }
    }
}
