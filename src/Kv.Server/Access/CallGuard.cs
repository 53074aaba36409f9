using Google.Protobuf;
using Grpc.Core;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Admission;
using Kv.Server.Client;
using Kv.Server.Ports;
using Kv.Server.Routing;
using Kv.Store.Access;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Access;

/// <summary>Binds each call behind its right, and logs those that change something, with their caller.</summary>
internal sealed partial class CallGuard(ServiceBinderBase inner, Callers callers, ILogger log) : ServiceBinderBase
{
    private const int RequestCharsMax = 1_000;

    /// <summary>The user of a call that needs a right on the cluster.</summary>
    public static Identity UserOf(ServerCallContext context) => (Identity)context.UserState[typeof(Identity)];

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, RightOf(method) is not { } right ? handler : (request, context) =>
        {
            Caller caller = PortCall.Of(context.GetHttpContext()).User;
            Need need = request is PrefixSizesRequest sizes ? ClusterSizes.NeedOf(sizes.Prefix) : new Need(right);
            Require(caller.Admit(method.Name, need));
            if (request is RecordBackupRequest or RecordArchiveRequest)
            {
                // A user who cannot take a backup must not silence the alert for missing ones.
                Require(caller.Admit(method.Name, new Need(AccessRight.View)));
                Require(caller.Admit(method.Name, new Need(AccessRight.Read, ByteString.Empty, ByteString.Empty)));
            }
            else if (request is RecordStandbyRequest or PairRequest)
            {
                // Nor may a user who cannot apply the primary's changes silence the alert on lag, or get the grant.
                Require(caller.Admit(method.Name, RequestNeeds.WriteAll));
            }

            context.UserState[typeof(Identity)] = caller.Identity;
            var act = new AuditEvent(UserOf(context), caller.Address, method.Name, AuditOutcome.Failed, new(right));
            return right == AccessRight.Monitor || request is HotKeysRequest or PrefixSizesRequest
                ? handler!(request, context)
                : RunLoggedAsync(act, request, context, () => handler!(request, context));
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, RightOf(method) is null ? handler : (_, _, _) => throw NoRule());

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, RightOf(method) is null ? handler : (_, _, _) => throw NoRule());

    /// <summary>Ends a call that the guard has not admitted. An empty leader says that nothing was begun.</summary>
    private static void Require(RegionError? error)
    {
        if (error is null)
        {
            return;
        }

        var failure = GatewayException.From(error);
        RpcException status = failure.ToRpc();
        if (failure.Kind == Failure.Unavailable)
        {
            status.Trailers.Add(AdminService.LeaderTrailer, "");
        }

        throw status;
    }

    private static AccessRight? RightOf(IMethod method) => CallRights.Of(method.ServiceName, method.Name);

    private static RpcException NoRule() => Refusal.Of(StatusCode.PermissionDenied, "the call has no access rule");

    [LoggerMessage(7010, LogLevel.Information, "{Call} {Request} from {Caller}: {Outcome}")]
    private static partial void Called(ILogger logger, string call, string request, string caller, string outcome);

    private async Task<T> RunLoggedAsync<T>(
        AuditEvent act, object request, ServerCallContext context, Func<Task<T>> run)
    {
        string outcome = "no response";
        string? change = null;
        try
        {
            T response = await run();
            change = response is SetPolicyResponse set ? set.Change?.Summary ?? "no change: another came first" : null;
            (outcome, act) = ("done", act with { Outcome = AuditOutcome.Done });
            return response;
        }
        catch (RpcException e)
        {
            outcome = e.Trailers.Get(AdminService.LeaderTrailer) is null ? e.Status.Detail : "";
            throw;
        }
        finally
        {
            // The store that a redirect names logs the call.
            if (outcome.Length > 0 && request is not SetPolicyRequest { DryRun: true })
            {
                string text = request switch
                {
                    SetPolicyRequest => change ?? "{ }",
                    InitRequest init => $"{new InitRequest(init) { AdminTokenSha256 = ByteString.Empty }}",
                    _ => $"{request}",
                };
                text = text[..Math.Min(text.Length, RequestCharsMax)];
                string from = act.Who.Credential.Length > 0 ? $"{act.Who.User.Name} at {context.Peer}" : context.Peer;
                Called(log, act.Call, text, from, outcome);
                callers.Guard.Audit(act with { Detail = outcome == "done" ? text : $"{text}: {outcome}" });
            }
        }
    }
}
