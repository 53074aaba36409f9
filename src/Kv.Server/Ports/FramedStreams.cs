// Owns the framed streams of one port (decision 0036). A connection that begins with their preface becomes one call of
// the port's gRPC handlers. So authentication, admission, memory accounting and errors are those of gRPC.
using System.Buffers;
using System.Diagnostics.Metrics;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Kv.Os;
using Kv.Rpc;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Ports;

internal sealed class FramedStreams(GrpcPort port, RequestDelegate handler, IServiceProvider services)
{
    private const int IdleSeconds = 20;
    private const int UnsentBytesMax = 128 * 1024;

    /// <summary>The client has so long to read the status and to close the connection.</summary>
    private static readonly TimeSpan LeaveTime = TimeSpan.FromSeconds(1);

    private static readonly UpDownCounter<long> Open = new Meter("Kv.Rpc").CreateUpDownCounter<long>(
        "kv.connections.framed", null, "Open connections that carry a framed stream, by port.");

    private readonly KeyValuePair<string, object?> _tag = new("port", port.Name);
    private readonly ReadOnlyMemory<byte> _preface = Framing.PrefaceOf(port.FramedPath);

    public void Begin() => Open.Add(0, _tag);

    /// <summary>Stands behind TLS, and before HTTP/2.</summary>
    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate http2)
    {
        try
        {
            bool isFramed = port.FramedPath is not null && await TakePrefaceAsync(connection);
            if (!isFramed && connection.Features.Get<IConnectionSocketFeature>() is { } feature)
            {
                // On a narrow line, a small response or a ping must not wait behind megabytes in the kernel.
                ThisSystem.Sockets.LimitUnsent(feature.Socket, UnsentBytesMax);
            }

            await (isFramed ? ServeAsync(connection) : http2(connection));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or SocketException
            or ObjectDisposedException)
        {
            connection.Abort();
        }
    }

    /// <summary>.NET's public switch for this holds for all sockets of the process.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_PreferInlineCompletions")]
    private static extern void PreferInlineCompletions(Socket socket, bool value);

    internal static void Configure(Socket socket)
    {
        // In the place of HTTP/2's pings.
        ThisSystem.Sockets.KeepAlive(socket, IdleSeconds, probes: null);
        try
        {
            // The thread that polls the socket also handles its messages, which saves a thread switch for each.
            PreferInlineCompletions(socket, true);
        }
        catch (MissingMethodException)
        {
            // Then the pool handles them.
        }
    }

    private async ValueTask<bool> TakePrefaceAsync(ConnectionContext connection)
    {
        using CancellationTokenSource timeout = ConnectionGuard.NewTimeout(connection, port.FirstBytesTimeout);
        PipeReader input = connection.Transport.Input;
        ReadOnlySequence<byte> first = (await input.ReadAtLeastAsync(_preface.Length, timeout.Token)).Buffer;
        var reader = new SequenceReader<byte>(first);
        bool isFramed = reader.IsNext(_preface.Span, advancePast: true);
        input.AdvanceTo(reader.Position, isFramed ? reader.Position : first.GetPosition(Math.Max(0, first.Length - 1)));
        return isFramed;
    }

    private async Task ServeAsync(ConnectionContext connection)
    {
        Configure(connection.Features.Get<IConnectionSocketFeature>()!.Socket);
        await connection.Transport.Output.WriteAsync(_preface);
        var call = new FramedRequest(connection, port.FramedPath!, services);
        Open.Add(1, _tag);
        try
        {
            await handler(call.Http);
        }
        finally
        {
            Open.Add(-1, _tag);
        }

        if (!call.RequestAborted.IsCancellationRequested)
        {
            using var patience = new CancellationTokenSource(LeaveTime);
            await connection.Transport.Output.WriteAsync(call.StatusMessage(), patience.Token);
            await ConnectionGuard.ReadToEndAsync(connection.Transport.Input, patience.Token);
        }
    }
}
