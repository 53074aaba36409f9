using Grpc.Core;
using Kv.Client;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Ports;

namespace Kv.Server.Routing;

/// <summary>Why a routed call failed. After any but <see cref="InDoubt"/>, that call has changed nothing.</summary>
internal enum Failure
{
    Invalid,
    Unauthenticated,
    Denied,
    NotFound,
    NoRoute,
    WrongMethod,
    TooSlow,
    WrongValue,
    Locked,
    ConditionFailed,
    TooLarge,
    FirstSent,
    Limited,
    Corrupt,
    Unavailable,
    InDoubt,
    DiskFull,
    Unsupported,
    Conflict,
    ViewLost,
}

/// <summary>
/// A failure of a call. It is classified here, once; only the edges convert it to gRPC, HTTP or an error.
/// </summary>
internal sealed class GatewayException(Failure kind, string message) : Exception(message)
{
    public const string ReadOnlyHeader = "kv-read-only";
    public const string NotPrimaryHeader = "kv-not-primary";

    private const uint DiskFullRetryMs = 1_000;

    public Failure Kind => kind;

    /// <summary>A full disk needs an administrator, so gRPC must not retry it by itself.</summary>
    public uint RetryAfterMs => kind == Failure.Limited ? Error?.ServerIsBusy?.RetryAfterMs ?? 0 : 0;

    /// <summary>A read-only cluster is a denial, since earlier clients would retry an unknown kind.</summary>
    public bool IsReadOnly => Error?.InvalidRequest?.ReadOnly == true;

    /// <summary>The cluster is a standby, a former primary or a detached copy, so another site may serve the call.
    /// </summary>
    public bool IsNotPrimary => Error?.InvalidRequest?.NotPrimary == true;

    /// <summary>Where the same request may succeed. One that is in doubt needs an idempotency key for that.</summary>
    public string Retry => kind switch
    {
        Failure.Limited => "here",
        Failure.Unavailable or Failure.InDoubt or Failure.TooSlow => "elsewhere",
        _ => IsNotPrimary ? "elsewhere" : "never",
    };

    /// <summary>What it was classified from, if that was a store's error.</summary>
    private RegionError? Error { get; init; }

    /// <summary>For <see cref="Failure.FirstSent"/>: the cluster's time.</summary>
    public ulong UnixMs { get; init; }

    /// <summary>This store's cluster, if the caller has asked for another; 0 = it has not.</summary>
    public ulong OwnCluster { get; init; }

    public (StatusCode Grpc, int Http) Status => kind switch
    {
        Failure.Invalid => (StatusCode.InvalidArgument, 400),
        Failure.Unauthenticated => (StatusCode.Unauthenticated, 401),
        Failure.Denied => (StatusCode.PermissionDenied, 403),
        Failure.NotFound or Failure.NoRoute => (StatusCode.NotFound, 404),
        Failure.WrongMethod => (StatusCode.Unimplemented, 405),
        Failure.TooSlow => (StatusCode.DeadlineExceeded, 408),
        Failure.WrongValue or Failure.Locked => (StatusCode.FailedPrecondition, 409),
        Failure.Conflict => (StatusCode.Aborted, 409),
        Failure.ViewLost => (StatusCode.FailedPrecondition, 410),
        Failure.ConditionFailed => (StatusCode.FailedPrecondition, 412),
        Failure.TooLarge => (StatusCode.InvalidArgument, 413),
        Failure.FirstSent => (StatusCode.OutOfRange, 422),
        Failure.Limited => (StatusCode.ResourceExhausted, 429),
        Failure.Corrupt => (StatusCode.DataLoss, 500),
        Failure.Unsupported => (StatusCode.Unimplemented, 501),
        Failure.Unavailable => (StatusCode.Unavailable, 503),
        Failure.InDoubt => (StatusCode.Unknown, 504),
        Failure.DiskFull => (StatusCode.ResourceExhausted, 507),
        _ => throw Base.Invariant.Unreachable(kind),
    };

    public static GatewayException Invalid(string message) => new(Failure.Invalid, message);

    /// <summary>Ends a call that the guard or a share has rejected.</summary>
    public static void ThrowIf(RegionError? error)
    {
        if (error is not null)
        {
            throw From(error);
        }
    }

    /// <summary>Classifies the rejection of a request that was not executed.</summary>
    public static GatewayException From(RegionError error)
    {
        Failure kind = error switch
        {
            { InvalidRequest.Denied: Denial.None } => Failure.Invalid,
            { InvalidRequest.Denied: Denial.NoRight } => Failure.Denied,
            { InvalidRequest: not null } => Failure.Unauthenticated,
            { ServerIsBusy.DiskFull: not null } => Failure.DiskFull,
            { ServerIsBusy: not null } => Failure.Limited,
            { NotReady.DataDamaged: not null } => Failure.Corrupt,
            _ => Failure.Unavailable,
        };
        return new GatewayException(kind, error.Message) { Error = error };
    }

    /// <summary>Classifies what the store's client has thrown. Null = a cancellation or a defect.</summary>
    public static GatewayException? From(Exception cause) => cause switch
    {
        GatewayException own => own,
        KvException { MaybeApplied: true } => new(Failure.InDoubt, cause.Message),
        KvInvalidRequestException or KvSeveralRegionsException => Invalid(cause.Message),
        KvViewLostException => new(Failure.ViewLost, cause.Message),
        KvValueException => new(Failure.WrongValue, cause.Message),
        KvReadOnlyException own => From(WriteModes.Rejection(cause.Message, own.IsPrimary)),
        { InnerException: KvReadOnlyException inner } => From(WriteModes.Rejection(cause.Message, inner.IsPrimary)),
        KvDiskFullException full => From(ErrorOf(full)),
        KvDataDamagedException damaged => From(ErrorOf(damaged, cause.Message)),
        { InnerException: KvDataDamagedException damaged } => From(ErrorOf(damaged, cause.Message)),
        KvUnavailableException { IsClosed: true } => new(Failure.Unavailable, "this store is stopping"),
        KvException => new(Failure.Unavailable, cause.Message),
        _ => null,
    };

    /// <summary>The edge to gRPC.</summary>
    public RpcException ToRpc()
    {
        var trailers = new Metadata { { GrpcCalls.ErrorTrailer, RequestNames.Of(kind) } };
        if (RetryAfterMs > 0)
        {
            trailers.Add("grpc-retry-pushback-ms", $"{RetryAfterMs}");
        }

        if (IsReadOnly)
        {
            trailers.Add(ReadOnlyHeader, "true");
        }

        if (IsNotPrimary)
        {
            trailers.Add(NotPrimaryHeader, "true");
        }

        if (OwnCluster != 0)
        {
            trailers.Add("kv-cluster", new Base.ClusterId(OwnCluster).ToString());
        }

        if (UnixMs > 0)
        {
            trailers.Add("kv-time", $"{UnixMs}");
        }

        return Refusal.Of(Status.Grpc, Message, trailers);
    }

    /// <summary>The edge to kv.v1.Kv. Null = the failure is the caller's, which is a status there too.</summary>
    public RegionError? ToRegionError() => kind switch
    {
        Failure.InDoubt => new RegionError
        {
            Message = Message,
            MaybeApplied = true,
            Undetermined = new Undetermined { Reason = "no response" },
        },
        Failure.Limited or Failure.DiskFull or Failure.Corrupt or Failure.Unavailable =>
            Error ?? new RegionError { Message = Message, DeadlineExceeded = new DeadlineExceeded() },
        _ => null,
    };

    private static RegionError ErrorOf(KvDiskFullException full) => new()
    {
        Message = full.Message,
        ServerIsBusy = new ServerIsBusy
        {
            Reason = full.Message,
            RetryAfterMs = DiskFullRetryMs,
            DiskFull = new DiskFull
            {
                StoreIds = { full.StoreIds },
                QuotaPrefix = Google.Protobuf.ByteString.CopyFrom(full.QuotaPrefix.Span),
            },
        },
    };

    private static RegionError ErrorOf(KvDataDamagedException damaged, string message) => new()
    {
        Message = message,
        NotReady = new NotReady { DataDamaged = new() { StoreId = damaged.StoreId, IsLost = damaged.IsLost } },
    };
}
