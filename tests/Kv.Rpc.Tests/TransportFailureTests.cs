using Grpc.Core;
using Kv.Rpc.Client;

namespace Kv.Rpc.Tests;

/// <summary>Failures that only a race brings about.</summary>
public sealed class TransportFailureTests
{
    /// <summary>HttpClient's words for a call on a connection that had been sent away.</summary>
    [Theory]
    [InlineData("The server shut down the connection.")]
    [InlineData("The server did not complete the HTTP/2 handshake.")]
    public void PlainCall_OnAConnectionThatWasSentAway_NamesTls(string words)
    {
        var cause = new HttpRequestException("the request failed", new IOException(words));
        var failure = new RpcException(new Status(StatusCode.Unavailable, "", cause));

        RpcException told = TransportFailure.Describe(failure, new Uri("http://store:7400"), timeout: null);

        Assert.Equal(
            $"store:7400: the connection failed: {words} (as when a server ends, or speaks TLS alone)",
            told.Status.Detail);
    }
}
