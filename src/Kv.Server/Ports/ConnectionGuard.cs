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
/// Stands before TLS and HTTP/2 on a port: chooses the protocol by the first bytes, and closes connections whose client
/// does not begin to speak in time, so that silence costs the port nothing.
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

    private static readonly byte[] Http1UseTlsAnswer = Http1Answer("This port speaks TLS: call it with https.");

    private readonly bool _isTls = port.Tls is not null;
    private readonly ReadOnlyMemory<byte> _framedPreface = Rpc.Framing.PrefaceOf(port.FramedPath);
    private readonly byte[] _http1Answer = Http1Answer(port.Guide?.Text ?? "This port speaks gRPC over HTTP/2.");

    private enum Opening
    {
        Other,

        /// <summary>TLS where that is due, and else HTTP/2 or a framed stream.</summary>
        Expected,
        Http1,
    }

    public Task RunAsync(ConnectionContext connection, ConnectionDelegate next) =>
        RunAsync(connection, next, expectsTls: _isTls);

    /// <summary>
    /// A caller that has not agreed on HTTP/2 in its handshake shows its protocol by its first bytes.
    /// </summary>
    public Task RunBehindTlsAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        ReadOnlyMemory<byte> agreed = connection.Features.Get<ITlsApplicationProtocolFeature>()!.ApplicationProtocol;
        return agreed.Span.SequenceEqual(SslApplicationProtocol.Http2.Protocol.Span)
            ? next(connection)
            : RunAsync(connection, next, expectsTls: false);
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

    private async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, bool expectsTls)
    {
        if (await ChooseAsync(connection, next, expectsTls).ConfigureAwait(false) is { } serve)
        {
            await serve(connection).ConfigureAwait(false);
        }
    }

    /// <summary>Null = the connection was rejected.</summary>
    private async ValueTask<ConnectionDelegate?> ChooseAsync(
        ConnectionContext connection, ConnectionDelegate next, bool expectsTls)
    {
        using CancellationTokenSource source = NewTimeout(connection, port.FirstBytesTimeout);
        string reason = "idle for too long";
        try
        {
            Opening opening = await LookAsync(connection.Transport.Input, expectsTls, source.Token)
                .ConfigureAwait(false);
            if (opening == Opening.Expected || (opening == Opening.Http1 && !expectsTls && port.Http1 is not null))
            {
                return opening == Opening.Expected ? next : port.Http1;
            }

            reason = expectsTls ? "not TLS" : "not HTTP/2";
            byte[]? answer = opening == Opening.Http1 ? (expectsTls ? Http1UseTlsAnswer : _http1Answer)
                : expectsTls ? UseTlsAnswer
                : null;
            if (answer is not null)
            {
                await AnswerAsync(connection, answer, source).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // Nothing to answer: the other side is silent or gone.
        }

        PortLog.ConnectionRefused(logger, connection.RemoteEndPoint?.ToString(), reason);
        return null;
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
    private async ValueTask<Opening> LookAsync(PipeReader input, bool expectsTls, CancellationToken cancellationToken)
    {
        while (true)
        {
            ReadResult result = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
            byte[] first = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, Preface.Length)).ToArray();
            bool isPreface = Preface.StartsWith(first) || _framedPreface.Span.StartsWith(first);
            if (!isPreface || first.Length == Preface.Length || result.IsCompleted)
            {
                input.AdvanceTo(result.Buffer.Start);
                bool isExpected = expectsTls ? first is [Handshake, ..] : isPreface && first.Length == Preface.Length;
                return isExpected ? Opening.Expected
                    : !isPreface && char.IsAsciiLetterUpper((char)first[0]) ? Opening.Http1
                    : Opening.Other;
            }

            input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
        }
    }
}
