using Kv.Protocol.V1;
using Kv.Store.Access;
using Kv.Store.Requests;

namespace Kv.Server.Requests;

/// <summary>A stream or a unary call. One thread at a time submits its requests, and any thread responds.</summary>
internal sealed class RequestCaller(RequestObserver observer, IResponseSink sink, string address, Caller user)
{
    /// <summary>Further requests in flight get objects that are not kept.</summary>
    private const int PooledMax = 1_024;

    private int _pooledCount;
    private TimedRequest? _free;

    // A stack that responders push onto. The submitter takes it whole, so no push can meet a reused head.
    private TimedRequest? _returned;

    public RequestObserver Observer => observer;

    public IResponseSink Sink => sink;

    public Caller User => user;

    public string Address => address;

    /// <summary>Whether its requests come from routed calls of this store, which have reserved their memory.</summary>
    public bool IsPaid { get; init; }

    /// <inheritdoc cref="Caller.Submit"/>
    public void Submit(IRequestDoor door, Request request, bool isReserved = false)
    {
        TimedRequest? timed = _free ?? Interlocked.Exchange(ref _returned, null);
        if (timed is null)
        {
            timed = new TimedRequest(this) { IsPooled = _pooledCount < PooledMax };
            _pooledCount += timed.IsPooled ? 1 : 0;
        }

        _free = timed.NextFree;
        observer.OnRequest(timed, request);
        user.Submit(door, request, timed, isReserved);
    }

    public void Return(TimedRequest timed)
    {
        while (timed.IsPooled)
        {
            TimedRequest? head = timed.NextFree = Volatile.Read(ref _returned);
            if (Interlocked.CompareExchange(ref _returned, timed, head) == head)
            {
                return;
            }
        }
    }
}
