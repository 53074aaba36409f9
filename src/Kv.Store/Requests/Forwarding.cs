// Owns the requests that this store passes on to a leader which their client cannot reach, and those that it receives
// that way. Invariants: a request takes one hop at most and keeps its write identity; its receiver submits it at most
// once, so an error that says "not applied" is true; a request without a response counts as possibly applied (Once
// law). Used inside the raft loop.
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <param name="context">The store.</param>
/// <param name="stores">For the leader's address in errors.</param>
/// <param name="contacts">Which stores are heard.</param>
/// <param name="links">Requests travel with the appends.</param>
/// <param name="submitHere">Submits a request to this store without forwarding it.</param>
internal sealed class Forwarding(
    StoreContext context, KnownStores stores, StoreContacts contacts, Links.LinkWatch links,
    Action<Request, IResponseSink> submitHere)
{
    /// <summary>Beyond these bounds the client gets NotLeader, and retries.</summary>
    private const int WaitingMax = 4_096;
    private const long WaitingBytesMax = 16L << 20;

    /// <summary>A heartbeat may have been in flight when the leader died.</summary>
    private const int InFlightMs = 50;

    private readonly SortedDictionary<ulong, Waiting> _waiting = [];
    private readonly Dictionary<StoreId, ReceivedIds> _received = [];
    private long _waitingBytes;

    /// <summary>Requests forwarded since the start; also the id of the newest.</summary>
    public ulong Count { get; private set; }

    /// <summary>Forwards a request that names the region's leader as unreachable, or submits it here.</summary>
    public void Take(Request request, IResponseSink sink, RegionHandle region, Instant now)
    {
        var leader = new StoreId(request.Unreachable.StoreId);
        int bytes = request.CalculateSize();

        // A leader that was not heard since the client lost it is probably down: a definite error serves better.
        if (contacts.All.GetValueOrDefault(leader) is { } contact && Reaches(leader) && !links.IsCongested(leader)
            && now.MsSince(contact.LastHeard) + InFlightMs < request.Unreachable.ForMs
            && _waiting.Count < WaitingMax && _waitingBytes + bytes <= WaitingBytesMax)
        {
            var forwarded = new Forwarded { Id = ++Count, ToIncarnation = contact.Incarnation, Request = request };
            if (context.Transport.TrySend(leader, Lane.Append, new StoreEnvelope { Forwarded = { forwarded } }))
            {
                Instant deadline = now.PlusMs(context.Options.TimeOf(request.TimeoutMs));
                _waiting.Add(Count, new Waiting(forwarded, leader, sink, region, bytes, deadline));
                _waitingBytes += bytes;
                sink.Times?.IsForwarded = true;
                return;
            }
        }

        submitHere(request, sink);
    }

    public void OnMessage(StoreId from, Incarnation incarnation, Forwarded message)
    {
        if (message.ToIncarnation != context.Incarnation.Value)
        {
            return;
        }

        if (message.Request is { } request)
        {
            if (_received.GetValueOrDefault(from) is not { } ids || ids.Incarnation < incarnation.Value)
            {
                _received[from] = ids = new ReceivedIds(incarnation.Value);
            }

            if (ids.Incarnation == incarnation.Value && ids.TryAdd(message.Id))
            {
                Submit(request, new Reply(context, from, incarnation, message.Id));
            }
        }
        else if (message.Response is { } response && _waiting.GetValueOrDefault(message.Id) is { } waiting
            && waiting.Leader == from)
        {
            Answer(waiting, response);
        }
    }

    /// <summary>Gives up on requests whose time is over, or whose leader is unreachable or has restarted.</summary>
    public void Tick(Instant now)
    {
        if (_waiting.Count == 0)
        {
            return;
        }

        foreach (Waiting waiting in _waiting.Values.ToArray())
        {
            if (now >= waiting.Deadline || !Reaches(waiting.Leader)
                || contacts.All[waiting.Leader].Incarnation != waiting.Sent.ToIncarnation)
            {
                Request request = waiting.Sent.Request;
                RegionError error = Errors.NotLeader(
                    waiting.Region, stores.Find, maybeApplied: request is not { Write: null, Step: null });
                Answer(waiting, new Response { Id = request.Id, Error = error });
            }
        }
    }

    private bool Reaches(StoreId store) => contacts.Hears(store) && !links.Blocked.Contains(store);

    private void Submit(Request request, Reply reply)
    {
        if (reply.Memory.Begin(context.Shares.Store, request) is { } busy)
        {
            reply.OnResponse(new Response { Id = request.Id, Error = busy });
        }
        else
        {
            submitHere(request, reply);
        }
    }

    private void Answer(Waiting waiting, Response response)
    {
        _waiting.Remove(waiting.Sent.Id);
        _waitingBytes -= waiting.Bytes;
        waiting.Sink.OnResponse(response);
    }

    private sealed record Waiting(
        Forwarded Sent, StoreId Leader, IResponseSink Sink, RegionHandle Region, int Bytes, Instant Deadline);

    private sealed class Reply(StoreContext context, StoreId to, Incarnation incarnation, ulong id) : IResponseSink
    {
        public RequestMemory Memory { get; } = new(context.Shares);

        public void OnResponse(Response response) => context.Transport.TrySend(to, Lane.Append, new StoreEnvelope
        {
            Forwarded =
                { new Forwarded { Id = id, ToIncarnation = incarnation.Value, Response = Memory.End(response) } },
        });
    }

    /// <summary>The newest ids from one start of another store. Older ones count as received.</summary>
    private sealed class ReceivedIds(ulong incarnation)
    {
        private readonly SortedSet<ulong> _ids = [];

        public ulong Incarnation => incarnation;

        public bool TryAdd(ulong id)
        {
            bool isNew = (_ids.Count < WaitingMax || id > _ids.Min) && _ids.Add(id);
            if (_ids.Count > WaitingMax)
            {
                _ids.Remove(_ids.Min);
            }

            return isNew;
        }
    }
}
