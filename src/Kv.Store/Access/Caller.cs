// Owns the guard of one stream or call. Invariant: nothing is done for the caller before Admit has found every right
// that it needs in the current policy (Access law).
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Store.Access;

/// <summary>Safe from any thread.</summary>
public sealed class Caller(AccessGuard guard, string address, string? token, IReadOnlyList<string> certificateNames)
{
    /// <summary>More than a user's name or an address has.</summary>
    private const int RoutedForCharsMax = 256;

    private volatile string? _token = token;
    private volatile Resolved? _resolved;
    private volatile Counted? _counted;

    /// <summary>A mode is sent to each region, and logged once.</summary>
    private WriteMode? _loggedMode;

    public string Address => address;

    public Shares Shares => guard.Shares;

    public Identity Identity => Resolve().Identity;

    /// <summary>The tenant of a caller who is no user.</summary>
    public Tenant Connection { get; init; } = guard.Shares.Store;

    /// <summary>Whose shares the caller uses (Share law).</summary>
    public Tenant Tenant => guard.Local.Current.Mode == AccessMode.Off ? Connection : Resolve().Tenant;

    /// <summary>Null for a store, which has counted what it routes under its own callers.</summary>
    public Traffic? Traffic
    {
        get
        {
            (Tenant tenant, string? shown) = (Tenant, _token);
            if (_counted is not { } known || known.Tenant != tenant || !ReferenceEquals(known.Token, shown)
                || known.Traffic is { IsForgotten: true })
            {
                _counted = known = new Counted(tenant, shown, FindTraffic(tenant, shown));
            }

            return known.Traffic;
        }
    }

    /// <summary>Counts a request that was rejected before it was decoded.</summary>
    public void CountUndecoded()
    {
        Traffic?.CountRequest(bytes: 0);
        Traffic?.CountRejection();
    }

    public void UseToken(string next) => _token = next;

    /// <summary>
    /// Submits an admitted request, or responds. The sink has to call <see cref="Filter"/>, and to end its memory.
    /// With <paramref name="isReserved"/>, the request's message has reserved that memory.
    /// </summary>
    public void Submit(IRequestDoor door, Request request, IResponseSink sink, bool isReserved = false)
    {
        bool isRouted = request.RoutedFor.Length is > 0 and <= RoutedForCharsMax && Traffic is null;
        sink.Memory?.RoutedFor = isRouted ? request.RoutedFor : "";
        RegionError? error = Admit(request) ?? sink.Memory?.Begin(Tenant, request, isReserved);
        if (error is null && request.Changes is not null)
        {
            Action? ended = BeginWatch(guard.Shares.Polls, out error);
            sink = new PollSink(this, RequestNeeds.At(request, 0)!.Value, sink, ended);
        }

        if (error is null)
        {
            door.Submit(request, sink);
        }
        else
        {
            sink.OnResponse(new Response { Id = request.Id, Error = error });
        }
    }

    /// <summary>Checks a data request's rights, and charges it to the user's limits. Null = admitted.</summary>
    public RegionError? Admit(Request request)
    {
        Traffic?.CountRequest(MessageCost.PayloadOf(request));
        RegionError? error = Check(request);
        if (error is null && request.Write is { } write)
        {
            LogRangeDeletes(write);
        }
        else if (error is null && request.WriteMode is { Epoch: > 0 } mode && !mode.Equals(_loggedMode))
        {
            _loggedMode = mode;
            string text = $"{mode.Kind}, epoch {mode.Epoch}";
            StoreLog.WriteModeAsked(guard.Log, Describe(), text);
            Need need = RequestNeeds.At(request, 0)!.Value;
            guard.Audit(new(Identity, address, "SetWriteMode", AuditOutcome.Allowed, need) { Detail = text });
        }

        return error;
    }

    /// <summary>One line for each write, however many ranges it has.</summary>
    private void LogRangeDeletes(WriteCommand write)
    {
        Mutation? first = null;
        int count = 0;
        for (int i = 0; i < write.Mutations.Count; i++)
        {
            if (write.Mutations[i].Kind == MutationKind.DeleteRange)
            {
                first ??= write.Mutations[i];
                count++;
            }
        }

        if (first is not null)
        {
            string range = $"['{Need.ArgumentOf(first.Key)}', '{Need.ArgumentOf(first.EndKey)}')";
            StoreLog.RangeDelete(guard.Log, Describe(), count == 1 ? range : $"{range} and {count - 1} more");
        }
    }

    private string Describe() =>
        Identity is { Credential.Length: > 0 } who ? $"{who.User.Name} at {address}" : address;

    private RegionError? Check(Request request)
    {
        if (guard.Local.WhyUnsure is { } why && request.Routes is null)
        {
            return NotReady(why);
        }

        if (guard.Local.Current.Mode == AccessMode.Off)
        {
            return null;
        }

        (_, Identity who, UserLimits? limits, _) = Resolve();
        if (who.Rights.FindMissing(request) is { } missing && !DemotionGrants.IsValid(request, who, UnixMs()))
        {
            // A transaction asks for its status when its commit is in doubt, and stays so.
            RegionError? denial = Deny(who, NameOf(request), missing, isOfRegion: request.RegionId != 0);
            denial?.MaybeApplied = request.Step is { Kind: StepKind.Ask };
            return denial;
        }

        if (limits?.Take(who.User, request, Instant.Now(guard.Clock)) is { } limited)
        {
            guard.Audit(new(who, address, NameOf(request), AuditOutcome.Limited, default));
            return limited;
        }

        bool mayLog = who.Rights.IsAudited || request.Write is not null;
        for (int i = 0; mayLog && RequestNeeds.At(request, i) is { } need; i++)
        {
            if (who.Rights.IsAudited ? need.Key is not null : need.Right == AccessRight.DeleteRange)
            {
                guard.Audit(new(who, address, NameOf(request), AuditOutcome.Allowed, need));
            }
        }

        return null;
    }

    /// <summary>Checks one right, of a call or of a stream that is open already. Null = admitted.</summary>
    public RegionError? Admit(string call, Need need, bool isOfRegion = false) =>
        need.Key is not null && guard.Local.WhyUnsure is { } why ? NotReady(why)
        : guard.Local.Current.Mode != AccessMode.Off && Identity is var who && !who.Rights.Allows(need)
            ? Deny(who, call, need, isOfRegion)
        : null;

    /// <summary>Counts a poll or a routed watch until the returned action is called. Null = it is rejected.</summary>
    public Action? BeginWatch(FairPool pool, out RegionError? error)
    {
        Tenant tenant = Tenant;
        if (!pool.TryTake(tenant, 1))
        {
            error = pool.Reject(tenant);
            return null;
        }

        error = guard.Local.Current.Mode == AccessMode.On
            ? UserLimits.CheckWatches(Identity.User, tenant.Used(Resource.Polls) + tenant.Used(Resource.Watches))
            : null;
        if (error is not null)
        {
            pool.Return(tenant, 1);
            return null;
        }

        return () => pool.Return(tenant, 1);
    }

    /// <summary>Charges a response to the user's limit of bytes.</summary>
    public void Charge(IMessage response)
    {
        _counted?.Traffic?.CountResponse(MessageCost.PayloadOf(response));
        if (_resolved is { Limits: { } limits, Identity.User: { BytesPerSecond: > 0 } user })
        {
            // A count costs as much as a scan of its keys.
            uint counted = (response as ScanResponse ?? (response as Response)?.Scan)?.CountedBytes ?? 0;
            limits.Charge(user, response.CalculateSize() + (int)counted, Instant.Now(guard.Clock));
        }
    }

    /// <summary>Charges a response, and takes the write sessions of others out of it.</summary>
    public void Filter(Response response)
    {
        // Charging rejections would keep a user who retries over the limit.
        if (response.Error is null)
        {
            Charge(response);
        }
        else if (Traffic.IsRejection(response.Error))
        {
            _counted?.Traffic?.CountRejection();
        }

        if (response is { Error.KeyHeld: not null } or { View: not null })
        {
            bool maySee = Identity is { Policy.Mode: not AccessMode.On } or { Rights.IsAdmin: true };
            SessionSecrets.Hide(response, maySee, guard);
        }
    }

    private static string NameOf(Request request) => RequestNames.Of(RequestNames.KindOf(request));

    private static RegionError NotReady(string why) => new() { Message = why, NotReady = new NotReady() };

    private Resolved Resolve()
    {
        (Policy policy, string? shown) = (guard.Local.Current, _token);
        if (_resolved is { } known && known.Identity.Policy == policy && ReferenceEquals(known.Token, shown)
            && (known.Identity.ExpiresUnixMs == 0 || UnixMs() < known.Identity.ExpiresUnixMs))
        {
            return known;
        }

        Identity who = policy.Identify(shown is null ? null : Tokens.Hash(shown), certificateNames, UnixMs());
        return _resolved = new Resolved(shown, who, guard.LimitsOf(who), TenantOf(who));
    }

    /// <summary>
    /// A store routes for many users, who have their shares there. Mode audit rejects no unknown caller.
    /// </summary>
    private Tenant TenantOf(Identity who)
    {
        bool isUser = who.Credential.Length > 0 || who.Policy.Mode == AccessMode.On;
        return isUser && who.User.Name != Policy.StoreUser ? guard.Shares.OfUser(who.User.Name) : Connection;
    }

    /// <summary>With access control, a store's true token is the only one that gives no user's tenant.</summary>
    private Traffic? FindTraffic(Tenant tenant, string? shown)
    {
        if (tenant != Connection)
        {
            return Shares.Traffic.Of(tenant.Name, address: "");
        }

        return shown?.StartsWith(Tokens.StorePrefix, StringComparison.Ordinal) == true
            ? null
            : Shares.Traffic.Of(user: "", IpOf(address));
    }

    private static string IpOf(string endpoint)
    {
        string ip = endpoint[..Math.Max(0, endpoint.LastIndexOf(':'))].Trim('[', ']');
        return ip.StartsWith("::ffff:", StringComparison.Ordinal) ? ip["::ffff:".Length..] : ip;
    }

    private long UnixMs() => guard.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The range of a request for one region ends at its bounds, which may be others' keys.</summary>
    private RegionError? Deny(Identity who, string call, Need need, bool isOfRegion)
    {
        string right = isOfRegion && need.End is not null
            ? $"the right {Need.NameOf(need.Right)} on some keys of the requested range"
            : need.ToString();
        bool isOn = who.Policy.Mode == AccessMode.On;
        bool isKnown = who.Credential.Length > 0;
        guard.Audit(new(who, address, call, isOn ? AuditOutcome.Denied : AuditOutcome.WouldDeny, need));

        // Two stores differ in their token for a moment after it was rotated.
        bool isOtherStore = !isKnown && _token?.StartsWith(Tokens.StorePrefix, StringComparison.Ordinal) == true;
        return !isOn ? null
            : guard.Local.WhyUnsure is { } why ? NotReady(why)
            : isOtherStore ? NotReady("the store token was revoked by a rotation, or has not reached this store yet")
            : new RegionError
            {
                Message = "access denied: " + (
                    need.Right == Need.NoRule ? "this store knows no such request"
                    : isKnown ? $"user {who.User.Name} lacks {right}"
                    : _token is not null ? "the token is unknown or has expired"
                    : $"the caller has no token and no user's certificate, and the user anonymous lacks {right}"),
                InvalidRequest = new InvalidRequest { Denied = isKnown ? Denial.NoRight : Denial.Unauthenticated },
            };
    }

    private sealed record Counted(Tenant Tenant, string? Token, Traffic? Traffic);

    private sealed record Resolved(string? Token, Identity Identity, UserLimits? Limits, Tenant Tenant);

    /// <summary>A poll may have waited through a revocation.</summary>
    private sealed class PollSink(Caller caller, Need need, IResponseSink inner, Action? ended) : IResponseSink
    {
        public IResponseSink Caller => inner.Caller;

        public RequestMemory? Memory => inner.Memory;

        public void OnResponse(Response response)
        {
            ended?.Invoke();
            RegionError? error = response.Changes is null ? null : caller.Admit("watch", need, isOfRegion: true);
            inner.OnResponse(error is null ? response : new Response { Id = response.Id, Error = error });
        }
    }
}
