using System.Collections.Frozen;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Client;

/// <summary>
/// Logs each administration call that changes something, with its caller. A new call is logged unless it is listed here
/// as read-only.
/// </summary>
internal sealed partial class AdminLog(ServiceBinderBase inner, ILogger log) : ServiceBinderBase
{
    private const int RequestCharsMax = 1_000;

    private static readonly FrozenSet<string> ReadOnly =
    [
        "ClusterStatus", "StoreList", "RegionList", "RegionShow", "OperatorList", "SchedulerList", "GetRules",
        "ConfigShow", "Explain", "HotRegions", "HotKeys", "UnsafeSurvey", "Diagnose",
    ];

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, ReadOnly.Contains(method.Name) ? handler : async (request, context) =>
        {
            string outcome = "no response";
            try
            {
                TResponse response = await handler!(request, context);
                outcome = "done";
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
                if (outcome.Length > 0)
                {
                    string text = request.ToString() ?? "";
                    Called(log, method.Name, text[..Math.Min(text.Length, RequestCharsMax)], context.Peer, outcome);
                }
            }
        });

    [LoggerMessage(7010, LogLevel.Information, "{Call} {Request} from {Caller}: {Outcome}")]
    private static partial void Called(ILogger logger, string call, string request, string caller, string outcome);
}
