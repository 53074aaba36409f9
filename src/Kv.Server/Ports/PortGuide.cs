using Grpc.Core;
using Kv.Rpc;
using Kv.Server.Options;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Ports;

/// <summary>
/// Rejects a request that belongs to another port of the store, before anything has parsed its body. The caller is not
/// authenticated, so it learns only the numbers of the advertised ports.
/// </summary>
internal sealed class PortGuide
{
    private readonly bool _isPeerPort;

    private PortGuide(string port, ServerOptions options)
    {
        _isPeerPort = port == "peer";
        Text = $"{WrongPort.Mark}: this is the {port} port of a store; clients use its client port "
            + $"{PortOf(options.ClientAddress)}, --join and --founders its peer port {PortOf(options.PeerAddress)}, "
            + $"and HTTP its HTTP port {PortOf(options.HttpAddress)}";
    }

    /// <summary>The rejection, in ASCII.</summary>
    public string Text { get; }

    public static PortGuide OfClientPort(ServerOptions options) => new("client", options);

    public static PortGuide OfPeerPort(ServerOptions options) => new("peer", options);

    public static PortGuide OfHttpPort(ServerOptions options) => new("HTTP", options);

    /// <summary>Of a request at one of the two gRPC ports.</summary>
    public bool IsMisdirected(HttpRequest request) =>
        !IsGrpc(request) || WrongPort.IsPeerCall(request.Path.Value) != _isPeerPort;

    public Task RejectAsync(HttpContext http)
    {
        if (IsGrpc(http.Request))
        {
            return GrpcCalls.RejectAsync(http, StatusCode.Unimplemented, Text);
        }

        http.Response.StatusCode = StatusCodes.Status400BadRequest;
        http.Response.ContentType = "text/plain";
        return http.Response.WriteAsync(Text + "\n", http.RequestAborted);
    }

    public static bool IsGrpc(HttpRequest request) =>
        request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true;

    private static string PortOf(string address) => address[(address.LastIndexOf(':') + 1)..];
}
