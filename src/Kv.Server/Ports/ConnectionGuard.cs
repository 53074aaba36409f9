using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Ports;

/// <summary>
/// Stands before TLS and HTTP/2 on a port: closes connections whose client does not begin to speak in time, so that
/// silence costs the port nothing.
/// </summary>
internal sealed class ConnectionGuard(GrpcPort port, ILogger logger)
{
    /// <summary>How a TLS connection begins. That byte will do: TLS watches over its own handshake.</summary>
    private const byte Handshake = 0x16;

    /// <summary>Who was answered has so long to close the connection.</summary>
    public const int LeaveMs = 1_000;

    // What HTTP/2 in the clear opens with.
    public static readonly byte[] Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray();

    /// <summary>In HTTP/2, to whoever speaks in the clear: no settings, and an end for want of security.</summary>
    private static readonly byte[] UseTlsAnswer =
    [
        0, 0, 0, 4, 0, 0, 0, 0, 0,
        0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xc,
    ];

    private readonly bool _isTls = port.Tls is not null;
    private readonly ReadOnlyMemory<byte> _framedPreface = Rpc.Framing.PrefaceOf(port.FramedPath);
    private readonly byte[] _http1Answer = Http1Answer(port.Guide?.Text ?? "This port speaks gRPC over HTTP/2.");

    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (await SpeaksInTimeAsync(connection).ConfigureAwait(false))
        {
            await next(connection).ConfigureAwait(false);
        }
    }

    /// <summary>Stands behind TLS, and responds to a caller whose handshake has offered only HTTP/1.1.</summary>
    public async Task RejectHttp1Async(ConnectionContext connection, ConnectionDelegate next)
    {
        ReadOnlyMemory<byte> agreed = connection.Features.Get<ITlsApplicationProtocolFeature>()!.ApplicationProtocol;
        if (!agreed.Span.SequenceEqual(SslApplicationProtocol.Http11.Protocol.Span))
        {
            await next(connection).ConfigureAwait(false);
            return;
        }

        using CancellationTokenSource source = NewTimeout(connection, port.FirstBytesTimeout);
        try
        {
            // A client discards a connection that responds before the request.
            await LookAsync(connection.Transport.Input, source.Token).ConfigureAwait(false);
            await AnswerAsync(connection, _http1Answer, source).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The other side is silent or gone.
        }
    }

    /// <summary>It is also cancelled when the connection or its port closes.</summary>
    public static CancellationTokenSource NewTimeout(ConnectionContext connection, TimeSpan timeout)
    {
        CancellationToken closing =
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested
            ?? CancellationToken.None;
        var source = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed, closing);
        source.CancelAfter(timeout);
        return source;
    }

    private static async Task AnswerAsync(ConnectionContext connection, byte[] answer, CancellationTokenSource timeout)
    {
        await connection.Transport.Output.WriteAsync(answer, timeout.Token).ConfigureAwait(false);
        timeout.CancelAfter(LeaveMs);
        await ReadToEndAsync(connection.Transport.Input, timeout.Token).ConfigureAwait(false);
    }

    private static byte[] Http1Answer(string text) => Encoding.ASCII.GetBytes(
        $"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: {text.Length + 1}\r\n"
            + $"Connection: close\r\n\r\n{text}\n");

    private async ValueTask<bool> SpeaksInTimeAsync(ConnectionContext connection)
    {
        using CancellationTokenSource source = NewTimeout(connection, port.FirstBytesTimeout);
        string reason = "idle for too long";
        try
        {
            PipeReader input = connection.Transport.Input;
            (bool isGood, bool isHttp1) = await LookAsync(input, source.Token).ConfigureAwait(false);
            if (isGood)
            {
                return true;
            }

            reason = _isTls ? "not TLS" : "not HTTP/2";
            if (_isTls || isHttp1)
            {
                await AnswerAsync(connection, _isTls ? UseTlsAnswer : _http1Answer, source).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // Nothing to answer: the other side is silent or gone.
        }

        PortLog.ConnectionRefused(logger, connection.RemoteEndPoint?.ToString(), reason);
        return false;
    }

    /// <summary>
    /// Until the other side closes. Closed with something unread, a connection is reset, and the other side loses an
    /// answer that it has not read yet.
    /// </summary>
    public static async ValueTask ReadToEndAsync(PipeReader input, CancellationToken cancellationToken)
    {
        ReadResult result;
        do
        {
            result = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
            input.AdvanceTo(result.Buffer.End);
        }
        while (!result.IsCompleted);
    }

    /// <summary>Looks at the first bytes without taking them: what follows reads them again.</summary>
    private async ValueTask<(bool IsGood, bool IsHttp1)> LookAsync(
        PipeReader input, CancellationToken cancellationToken)
    {
        while (true)
        {
            ReadResult result = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
            ReadOnlySequence<byte> first = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, Preface.Length));
            int length = (int)first.Length;
            bool isSoFarGood = _isTls
                ? length == 0 || first.FirstSpan[0] == Handshake
                : Preface.StartsWith(first.ToArray()) || _framedPreface.Span.StartsWith(first.ToArray());
            bool isEnough = length >= (_isTls ? 1 : Preface.Length);
            if (!isSoFarGood || isEnough || result.IsCompleted)
            {
                bool isHttp1 = length > 0 && char.IsAsciiLetterUpper((char)first.FirstSpan[0]);
                input.AdvanceTo(result.Buffer.Start);
                return (isSoFarGood && isEnough, isHttp1);
            }

            input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
        }
    }
}
