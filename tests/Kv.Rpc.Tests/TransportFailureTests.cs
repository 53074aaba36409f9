using Grpc.Core;
using Kv.Rpc.Client;

namespace Kv.Rpc.Tests;

/// <summary>Failures that only a race brings about.</summary>
public sealed class TransportFailureTests
{
    /// <summary>HttpClient's words for a call on a connection that had been sent away, and their name.</summary>
    [Theory]
    [InlineData("The server shut down the connection.")]
    [InlineData("net_http_server_shutdown")]
    public void PlainCall_OnAConnectionThatWasSentAway_NamesTls(string words)
    {
        var cause = new HttpRequestException("the request failed", new IOException(words));
        var failure = new RpcException(new Status(StatusCode.Unavailable, "", cause));

        RpcException told = TransportFailure.Describe(failure, new Uri("http://store:7400"), timeout: null);

        Assert.Equal(
            $"store:7400: the connection failed, as it does when a server stops or speaks TLS alone: {words}",
            told.Status.Detail);
    }
}
