using System.Net;
using Grpc.Core;
using Kv.Client;
using Kv.Rpc.Client;
using Kv.Rpc.Tests.Proto;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Kv.Rpc.Tests;

/// <summary>What our client says about servers and proxies that answer with something else than gRPC.</summary>
public sealed class OddServerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(404, StatusCode.Unimplemented)]
    [InlineData(503, StatusCode.Unavailable)]
    public async Task HttpStatus_WithoutGrpcStatus_IsMapped(int httpStatus, StatusCode expected)
    {
        RpcException e = await FailAsync(http =>
        {
            http.Response.StatusCode = httpStatus;
            return Task.CompletedTask;
        });
        Assert.Equal(expected, e.StatusCode);
    }

    [Theory]
    [InlineData(0x2, StatusCode.Internal)]
    [InlineData(0x7, StatusCode.Unavailable)]
    [InlineData(0x8, StatusCode.Cancelled)]
    [InlineData(0xb, StatusCode.ResourceExhausted)]
    public async Task Reset_IsMapped_AndNamesTheAddress(int code, StatusCode expected)
    {
        RpcException e = await FailAsync(async http =>
        {
            // A refused call that was not answered is sent again, by itself and without harm.
            http.Response.ContentType = "application/grpc";
            await http.Response.BodyWriter.FlushAsync();
            http.Features.GetRequiredFeature<IHttpResetFeature>().Reset(code);
        });
        Assert.Equal(expected, e.StatusCode);
        Assert.Matches($"^127.0.0.1:[0-9]+ ended the call with HTTP/2 error 0x{code:x}$", e.Detail);
    }

    [Fact]
    public async Task Connection_ThatBreaksInACall_IsUnavailable_AndNamesTheAddress()
    {
        RpcException e = await FailAsync(async http =>
        {
            http.Response.ContentType = "application/grpc";
            await http.Response.BodyWriter.FlushAsync();
            http.Features.GetRequiredFeature<Microsoft.AspNetCore.Connections.Features.IConnectionLifetimeFeature>()
                .Abort();
        });
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
        Assert.Matches("^127.0.0.1:[0-9]+: the connection failed: ", e.Detail);
    }

    [Fact]
    public async Task Duplex_ServerRefusesAtOnce_OpenSaysWhy()
    {
        await using WebApplication server = await StartAsync(http =>
        {
            http.Response.ContentType = "application/grpc";
            http.Response.Headers.GrpcStatus = "7";
            http.Response.Headers.GrpcMessage = "not%20you%C3%A9";
            return Task.CompletedTask;
        });
        using GrpcChannel channel = new(new Uri(server.Urls.First()));
        using GrpcDuplexCall<EchoRequest, EchoResponse> call = channel.OpenDuplex(EchoMethods.Chat, Token);
        RpcException e = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            await call.OpenAsync();
            await call.ReadAsync();
        });
        Assert.Equal((StatusCode.PermissionDenied, "not youé"), (e.StatusCode, e.Detail));
    }

    [Fact]
    public async Task Client_WhosePipelineIsRejected_LearnsWhy()
    {
        await using WebApplication server = await StartAsync(
            http => Server.Ports.GrpcCalls.RejectAsync(http, StatusCode.ResourceExhausted, "too many calls"));

        // The client's first write races with the end of the stream.
        for (int i = 0; i < 30; i++)
        {
            using var log = new CapturingLoggers();
            await using var client = new KvClient(
                new KvClientOptions { Seeds = [new Uri(server.Urls.First()).Authority], LoggerFactory = log });
            _ = client.GetAsync("k"u8.ToArray(), Token).AsTask();

            await Wait.UntilAsync(() => log.Lines.Any(line => line.Text.Contains("does not respond")));

            Assert.Contains("too many calls", log.Lines.First(line => line.Text.Contains("does not respond")).Text);
        }
    }

    private static async Task<RpcException> FailAsync(RequestDelegate answer)
    {
        await using WebApplication server = await StartAsync(answer);
        using GrpcChannel channel = new(new Uri(server.Urls.First()));
        return await Assert.ThrowsAsync<RpcException>(
            async () => await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token));
    }

    private static async Task<WebApplication> StartAsync(RequestDelegate answer)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http2));
        WebApplication server = builder.Build();
        server.Run(answer);
        await server.StartAsync(Token);
        return server;
    }
}
