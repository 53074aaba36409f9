// Owns what one gRPC call or HTTP request holds, from its headers until its response has left: its connection's share,
// and the memory of its body and of its responses (Memory law, Share law). Thread-safe. After Dispose it holds nothing,
// whatever still arrives for it.
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Server.Ports;
using Kv.Store.Access;
using Kv.Store.Sharing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Server.Admission;

internal sealed class PortCall : IResponseBudget, IDisposable
{
    /// <summary>The objects and buffers of a call in Kestrel and gRPC.</summary>
    public const int CallBytes = 16 * 1024;

    /// <summary>Administration builds its responses before it knows their size.</summary>
    public const int AdministrationBytes = 256 * 1024;

    /// <summary>A tenant with so few calls passes when many other tenants have filled the pool together.</summary>
    private const int FewCalls = 8;

    private readonly Lock _lock = new();
    private readonly CallAdmission _admission;
    private readonly Reservation _reservation;
    private readonly Caller? _user;
    private readonly long _headerBytes;
    private long _callBytes;
    private long _requestBytes;

    // Of one copy each.
    private long _awaitedBytes;
    private long _keptBytes;

    private (Tenant Tenant, long Count)? _countedCalls;
    private bool _hasEntered;
    private bool _isDisposed;

    public PortCall(CallAdmission admission, HttpContext http)
    {
        _admission = admission;
        Http = http;
        _headerBytes = LargeHeaders.BytesOf(http.Request.Headers);
        Connection = http.Features.GetRequiredFeature<PortConnection>();
        Tenant own = Connection.TenantIn(admission.Shares);
        _user = admission.Callers?.Of(http, own);
        _reservation = new Reservation(admission.Shares.Memory, _user?.Tenant ?? own);
        http.Features.Set(this);
    }

    /// <summary>One of the calls that a multiplexed one carries.</summary>
    public PortCall(PortCall carrier)
    {
        _admission = carrier._admission;
        Http = carrier.Http;
        Connection = carrier.Connection;
        _user = _admission.Callers?.Of(Http, Connection.TenantIn(_admission.Shares));
        _reservation = new Reservation(_admission.Shares.Memory, carrier.Tenant);
    }

    public HttpContext Http { get; }

    public PortConnection Connection { get; }

    public CallAdmission Admission => _admission;

    public Caller User => _user ?? throw new InvalidOperationException("the port has no users");

    public Tenant Tenant => _reservation.Tenant;

    /// <summary>Not its connection, since an application may use one for each call.</summary>
    string? IResponseBudget.Tenant => _user?.Traffic?.Name;

    /// <summary>How often a response is in memory until it is sent.</summary>
    public int ResponseCopies { get; set; } = MessageCost.ResponseCopies;

    /// <summary>Memory that a stream counts by itself.</summary>
    public Func<long>? UnsentBytes { get; set; }

    /// <summary>Null = the client has not asked for the progress of its messages.</summary>
    public Rpc.SlowMessage? Arriving { get; set; }

    public long HeldBytes => _reservation.Bytes + (UnsentBytes?.Invoke() ?? 0);

    /// <summary>Whether the request's body has reserved what it becomes when it is decoded.</summary>
    public bool HasReservedRequest => _requestBytes > 0;

    /// <summary>Whether the call has to hold its memory until the client has read the response.</summary>
    public bool HasLargeResponse => _keptBytes > CallBytes / 4;

    /// <summary>Whether the last attempt to reserve a response has failed.</summary>
    public bool IsShortOfMemory { get; private set; }

    public bool MayWait => _requestBytes + _keptBytes < FairShare.LargeBytesMin || _awaitedBytes > 0;

    private long Bytes => _callBytes + _requestBytes + ((_awaitedBytes + _keptBytes) * ResponseCopies);

    public static PortCall Of(HttpContext http) => http.Features.GetRequiredFeature<PortCall>();

    /// <summary>Admits a call whose connection is busy until it ends. Null = admitted.</summary>
    /// <param name="bytes">What the call takes without a large request or response.</param>
    /// <param name="isUrgent">It passes when other calls of its tenant do not.</param>
    public RegionError? Begin(long bytes, bool isUrgent)
    {
        Connection.Enter(1);
        _hasEntered = true;
        return (isUrgent ? null : TakeConnection()) ?? Admit(bytes, isUrgent);
    }

    /// <summary>Admits a pipeline, which reports its own requests to the connection.</summary>
    public RegionError? BeginPipeline()
    {
        // A client's token may come with its first message, so one pipeline per connection does not count as anonymous.
        if (_user is { Identity.Credential.Length: 0 } && _user.Connection.Used(Resource.Calls) == 0)
        {
            _reservation.MoveTo(_user.Connection);
        }

        return Admit(2 * CallBytes, isUrgent: false);
    }

    /// <summary>Null = the tenant may have a request in progress on this connection.</summary>
    public RegionError? TakeConnection() =>
        _admission.Connections is { } pool ? Connection.TakeShare(pool, Tenant) : null;

    /// <summary>A stream's user can change with each message.</summary>
    public void UpdateTenant()
    {
        lock (_lock)
        {
            _reservation.MoveTo(User.Tenant);
        }
    }

    /// <summary>
    /// Reserves a body as it arrives. When memory is scarce, the whole body is reserved at once, so that bodies do not
    /// fail each other half way. Null = it fits.
    /// </summary>
    /// <param name="arrivedBytes">So far.</param>
    /// <param name="wholeBytes">What the body will have; <paramref name="arrivedBytes"/> if that is not known.</param>
    /// <param name="copies">How often it is in memory until it is executed.</param>
    public RegionError? ReserveBody(long arrivedBytes, long wholeBytes, int copies)
    {
        if (arrivedBytes < wholeBytes && TryReserveSpare(arrivedBytes * copies))
        {
            return null;
        }

        return ReserveRequest(wholeBytes * copies, isSmall: wholeBytes < FairShare.LargeBytesMin);
    }

    /// <summary>Grows the request's reservation only if most of the memory stays free.</summary>
    public bool TryReserveSpare(long bytes) => TryReserveRequest(bytes, Priority.Partial);

    /// <summary>Grows the request's reservation to this size. Null = it fits.</summary>
    public RegionError? ReserveRequest(long bytes, bool isSmall)
    {
        Priority small = _reservation.IsUrgent ? Priority.Urgent : Priority.Small;
        return TryReserveRequest(bytes, isSmall ? small : Priority.Normal) ? null : Reject();
    }

    /// <summary>The request takes this much now; 0 = it was handed over.</summary>
    public void SetRequest(long bytes)
    {
        lock (_lock)
        {
            _requestBytes = bytes;
            Update();
        }
    }

    public RegionError Reject() => _reservation.Reject();

    public bool TryReserve(long bytes)
    {
        lock (_lock)
        {
            // A reservation stops growing at its maximum, so only one response may go beyond.
            long wanted = Bytes + (bytes * ResponseCopies);
            bool mayGrow = !_isDisposed && (_awaitedBytes == 0 || wanted <= _admission.Shares.Memory.RequestMax);
            IsShortOfMemory = !mayGrow || !_reservation.TryGrowTo(wanted, Priority.Normal);
            _awaitedBytes += IsShortOfMemory ? 0 : bytes;
            return !IsShortOfMemory;
        }
    }

    public void Release(long bytes)
    {
        lock (_lock)
        {
            _awaitedBytes -= bytes;
            Update();
        }
    }

    public void Keep(Response response) => Keep(MessageCost.SizeOf(response));

    public void Keep(long bytes)
    {
        lock (_lock)
        {
            _keptBytes += bytes;
            Update();
        }
    }

    /// <summary>What was kept is sent, or discarded.</summary>
    public void Forget(long bytes) => Keep(-bytes);

    /// <summary>The call no longer refers to any response.</summary>
    public void ForgetAll()
    {
        lock (_lock)
        {
            _keptBytes = 0;
            Update();
        }
    }

    /// <summary>Before work that takes much CPU time.</summary>
    public Task WaitForTurnAsync() => _admission.Turns.WaitAsync(Tenant);

    /// <summary>Awaits what only the client can complete. Meanwhile the call may be aborted.</summary>
    public async ValueTask AwaitClientAsync(ValueTask task)
    {
        using ClientWait wait = task.IsCompleted ? default : WaitForClient();
        await task;
    }

    /// <summary>Until the result is disposed, the call may be aborted for another tenant.</summary>
    public ClientWait WaitForClient()
    {
        _admission.Slow.Add(this);
        return new ClientWait(this);
    }

    public void Dispose()
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
            _reservation.Dispose();
        }

        if (_countedCalls is { } counted)
        {
            _admission.Shares.Calls.Return(counted.Tenant, counted.Count);
        }

        if (_headerBytes > 0 && HttpProtocol.IsHttp2(Http.Request.Protocol))
        {
            LargeHeaders.Release(Http.Request.Headers);
        }

        if (_hasEntered)
        {
            Connection.Leave(1);
        }
    }

    private RegionError? Admit(long bytes, bool isUrgent)
    {
        lock (_lock)
        {
            if (!isUrgent)
            {
                // Large headers count as further calls.
                long count = 1 + (_headerBytes / CallBytes);
                Priority priority = Tenant.Used(Resource.Calls) + count <= FewCalls ? Priority.Small : Priority.Normal;
                if (!_admission.Shares.Calls.TryTake(Tenant, count, priority))
                {
                    return _admission.Shares.Calls.Reject(Tenant);
                }

                _countedCalls = (Tenant, count);
            }

            _reservation.IsUrgent = isUrgent;
            Priority bySize = FairShare.PriorityOf(bytes + _headerBytes, isUrgent: false);
            if (!_reservation.TryGrowTo(bytes + _headerBytes, isUrgent ? Priority.Urgent : bySize))
            {
                return _reservation.Reject();
            }

            _callBytes = bytes + _headerBytes;
            return null;
        }
    }

    private bool TryReserveRequest(long bytes, Priority priority)
    {
        lock (_lock)
        {
            long more = bytes - _requestBytes;
            if (more > 0 && !_reservation.TryGrowTo(Bytes + more, priority))
            {
                return false;
            }

            _requestBytes = Math.Max(_requestBytes, bytes);
            return true;
        }
    }

    private void Update() => _reservation.Set(_isDisposed ? 0 : Bytes);

    internal readonly struct ClientWait(PortCall? call) : IDisposable
    {
        public void Dispose() => call?._admission.Slow.Remove(call);
    }
}
