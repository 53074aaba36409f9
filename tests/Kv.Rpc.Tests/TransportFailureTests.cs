using Grpc.Core;
using Kv.Rpc.Client;
using Kv.Rpc.Tests.Proto;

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

    [Fact]
    public async Task Write_WhileTheServerClosesTheConnection_IsUnavailable()
    {
        var inner = new AsyncDuplexStreamingCall<EchoRequest, EchoResponse>(
            new AbortedWriter(), null!, null!, static () => default, static () => [], static () => { });
        using var call = new GrpcDuplexCall<EchoRequest, EchoResponse>(
            inner, static failure => TransportFailure.Describe(failure, new Uri("https://store:7400"), timeout: null));

        RpcException told = await Assert.ThrowsAsync<RpcException>(() => call.WriteAsync(new EchoRequest()).AsTask());

        Assert.Equal(StatusCode.Unavailable, told.StatusCode);
        Assert.StartsWith("store:7400: the connection failed: closed", told.Status.Detail, StringComparison.Ordinal);
    }

    /// <summary>Throws what HttpClient does when GOAWAY overtakes a stream's first message.</summary>
    private sealed class AbortedWriter : IClientStreamWriter<EchoRequest>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(EchoRequest message) =>
            throw new HttpRequestException("The request was aborted.", new HttpProtocolException(0, "closed", null));

        public Task CompleteAsync() => Task.CompletedTask;
    }
}
