using Grpc.Core;
using Kv.Client;
using Kv.Protocol.V1;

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
}

/// <summary>A failure of a routed call, with its statuses in gRPC and HTTP.</summary>
internal sealed class GatewayException(Failure kind, string message) : Exception(message)
{
    public Failure Kind => kind;

    public uint RetryAfterMs { get; init; }

    /// <summary>For <see cref="Failure.FirstSent"/>: the cluster's time.</summary>
    public ulong UnixMs { get; init; }

    public (StatusCode Grpc, int Http) Status => kind switch
    {
        Failure.Invalid => (StatusCode.InvalidArgument, 400),
        Failure.Unauthenticated => (StatusCode.Unauthenticated, 401),
        Failure.Denied => (StatusCode.PermissionDenied, 403),
        Failure.NotFound or Failure.NoRoute => (StatusCode.NotFound, 404),
        Failure.WrongMethod => (StatusCode.Unimplemented, 405),
        Failure.TooSlow => (StatusCode.DeadlineExceeded, 408),
        Failure.WrongValue or Failure.Locked => (StatusCode.FailedPrecondition, 409),
        Failure.ConditionFailed => (StatusCode.FailedPrecondition, 412),
        Failure.TooLarge => (StatusCode.InvalidArgument, 413),
        Failure.FirstSent => (StatusCode.OutOfRange, 422),
        Failure.Limited => (StatusCode.ResourceExhausted, 429),
        Failure.Corrupt => (StatusCode.DataLoss, 500),
        Failure.Unavailable => (StatusCode.Unavailable, 503),
        Failure.InDoubt => (StatusCode.Unknown, 504),
        Failure.DiskFull => (StatusCode.ResourceExhausted, 507),
        _ => throw Base.Invariant.Unreachable(kind),
    };

    public static GatewayException Invalid(string message) => new(Failure.Invalid, message);

    /// <summary>Ends a call that the guard or the memory budget has rejected.</summary>
    public static void ThrowIf(RegionError? error)
    {
        if (error is not null)
        {
            Failure kind = error switch
            {
                { InvalidRequest.Denied: Denial.NoRight } => Failure.Denied,
                { InvalidRequest: not null } => Failure.Unauthenticated,
                { ServerIsBusy: not null } => Failure.Limited,
                _ => Failure.Unavailable,
            };
            throw new GatewayException(kind, error.Message) { RetryAfterMs = error.ServerIsBusy?.RetryAfterMs ?? 0 };
        }
    }

    /// <summary>Null = a cancellation or a defect.</summary>
    public static GatewayException? From(Exception cause) => cause switch
    {
        GatewayException own => own,
        KvException { MaybeApplied: true } => new(Failure.InDoubt, cause.Message),
        KvInvalidRequestException or KvSeveralRegionsException => Invalid(cause.Message),
        KvValueException => new(Failure.WrongValue, cause.Message),
        KvDiskFullException => new(Failure.DiskFull, cause.Message),
        KvDataDamagedException or { InnerException: KvDataDamagedException } => new(Failure.Corrupt, cause.Message),
        KvException => new(Failure.Unavailable, cause.Message),
        RpcException rpc => new(
            rpc.StatusCode switch
            {
                StatusCode.InvalidArgument => Failure.Invalid,
                StatusCode.Unauthenticated => Failure.Unauthenticated,
                StatusCode.PermissionDenied => Failure.Denied,
                StatusCode.ResourceExhausted => Failure.Limited,
                _ => Failure.Unavailable,
            },
            rpc.Status.Detail),
        _ => null,
    };
}
