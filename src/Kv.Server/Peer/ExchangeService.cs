// Owns the receiving side of raft.v1: checks who calls, then hands envelopes to the store. Per calling store and lane
// one stream lives: that of the newest incarnation, and of one incarnation the newest.
using System.IO.Pipelines;
using Grpc.Core;
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Server.Admission;
using Kv.Server.Ports;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Peer;

internal sealed class ExchangeService(Action<Hello> onStranger, ILogger log) : Protocol.Raft.V1.Raft.RaftBase
{
    /// <summary>Refusals remembered so that each is said once; then all are forgotten.</summary>
    private const int SaidMax = 1_024;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _said = new(StringComparer.Ordinal);
    private readonly Dictionary<(ulong Store, Lane Lane), Current> _current = [];
    private StoreIdentity? _identity;
    private IEnvelopeReceiver? _receiver;
    private Action<StoreId, Incarnation>? _onCalled;
    private volatile bool _isStopPlanned;

    public GrpcService Bind() => new(
        RaftReflection.Descriptor.Services[0], binder => Protocol.Raft.V1.Raft.BindService(binder, this))
    {
        AdmitsMessages = true,
    };

    /// <summary>
    /// From now on streams are taken; before, callers are told to come again. Each that is taken is told to
    /// <paramref name="onCalled"/>.
    /// </summary>
    public void Open(
        StoreIdentity identity, IEnvelopeReceiver receiver, Action<StoreId, Incarnation>? onCalled = null)
    {
        lock (_lock)
        {
            _identity = identity;
            _receiver = receiver;
            _onCalled = onCalled;
        }
    }

    public void Close(bool isPlanned)
    {
        _isStopPlanned = isPlanned;
        Current[] open;
        lock (_lock)
        {
            _receiver = null;
            open = [.. _current.Values];
            _current.Clear();
        }

        foreach (Current stream in open)
        {
            stream.End();
        }
    }

    public override async Task Exchange(
        IAsyncStreamReader<StoreEnvelope> requests, IServerStreamWriter<Welcome> responses, ServerCallContext context)
    {
        // Later messages come from a known store, and the raft loop bounds them.
        await ((StreamContext)context).AdmitNextAsync(context.CancellationToken);
        StoreEnvelope? first = await requests.MoveNext(context.CancellationToken) ? requests.Current : null;
        if (first?.Hello is not { } hello)
        {
            throw Refusal.Of(StatusCode.InvalidArgument, "the first message of an exchange must say hello");
        }

        (StoreIdentity identity, IEnvelopeReceiver receiver) = Admit(hello);
        var from = new StoreId(hello.FromStoreId);
        using var current = new Current(hello.FromIncarnation, context.CancellationToken);
        (ulong, Lane) key = (hello.FromStoreId, hello.Lane);
        Take(key, current);
        try
        {
            identity.Protocol.Hear(hello.ProtocolVersion);
            await responses.WriteAsync(identity.Welcome(receiver.Remembered(from)), current.Token);
            var incarnation = new Incarnation(hello.FromIncarnation);
            _onCalled?.Invoke(from, incarnation);

            // Dropped when a bound is reached: raft sends again (Wire law).
            Action deliver = () => receiver.OnEnvelope(from, incarnation, requests.Current);
            Action<Action> run = hello.Lane == Lane.Append ? Hosting.OwnWakes.RunAfter : static plain => plain();
            Action onBytes = () => receiver.OnAppendBytes(from);
            MessageGate gate = ((StreamContext)context).Gate;
            PipeReader body = ((StreamContext)context).Body;
            while (true)
            {
                if (hello.Lane == Lane.Append)
                {
                    await gate.WatchAsync(body, onBytes, current.Token);
                }

                if (!await requests.MoveNext(current.Token))
                {
                    return;
                }

                run(deliver);
            }
        }
        catch (OperationCanceledException) when (!context.CancellationToken.IsCancellationRequested)
        {
            throw Refusal.Of(
                StatusCode.Aborted,
                _isStopPlanned ? PlannedStop.Notice : "a newer stream took the place of this one, or the store stops");
        }
        catch (IOException e)
        {
            throw Refusal.Of(StatusCode.Unavailable, $"the connection broke: {e.Message}");
        }
        finally
        {
            lock (_lock)
            {
                if (_current.GetValueOrDefault(key) == current)
                {
                    _current.Remove(key);
                }
            }
        }
    }

    /// <exception cref="RpcException">The caller is rejected.</exception>
    public (StoreIdentity Identity, IEnvelopeReceiver Receiver) Admit(Hello hello)
    {
        StoreIdentity? identity;
        IEnvelopeReceiver? receiver;
        lock (_lock)
        {
            identity = _identity;
            receiver = _receiver;
        }

        // What a store of another cluster says can end this one, so it has to name all that a store names.
        if (hello is { ClusterId: not 0, FromStoreId: not 0, FromIncarnation: not 0, ToStoreId: not 0 }
            && hello.ClusterId != identity?.Cluster.Value)
        {
            onStranger(hello);
        }

        if (identity is not null && identity.Check(hello) is string refusal)
        {
            if (hello.ClusterId == identity.Cluster.Value && hello.From is { } caller)
            {
                // A lost store may know no other address than this one, of a store that was replaced since.
                receiver?.OnCallRejected(caller);
            }

            SayOnce(refusal);
            throw Refusal.Of(StatusCode.FailedPrecondition, refusal);
        }

        if (identity is null || receiver is null)
        {
            throw Refusal.Of(StatusCode.Unavailable, "the store is not serving yet");
        }

        return (identity, receiver);
    }

    /// <summary>Who is refused comes again every few seconds, for as long as it knows this address.</summary>
    private void SayOnce(string refusal)
    {
        bool isNew;
        lock (_lock)
        {
            if (_said.Count >= SaidMax)
            {
                _said.Clear();
            }

            isNew = _said.Add(refusal);
        }

        if (isNew)
        {
            log.LogWarning("a stream from another store is rejected: {Why}", refusal);
        }
    }

    private void Take((ulong Store, Lane Lane) key, Current stream)
    {
        Current? old;
        lock (_lock)
        {
            if (_current.TryGetValue(key, out old) && old.Incarnation > stream.Incarnation)
            {
                throw Refusal.Of(
                    StatusCode.FailedPrecondition,
                    $"store {key.Store} is known here in incarnation {old.Incarnation}, not {stream.Incarnation}");
            }

            _current[key] = stream;
        }

        old?.End();
    }

    private sealed class Current(ulong incarnation, CancellationToken cancellationToken) : IDisposable
    {
        private readonly CancellationTokenSource _source =
            CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);

        public ulong Incarnation { get; } = incarnation;

        public CancellationToken Token => _source.Token;

        public void End()
        {
            try
            {
                _source.Cancel();
            }
            catch (ObjectDisposedException)
            {
                // It ended by itself meanwhile.
            }
        }

        public void Dispose() => _source.Dispose();
    }
}
