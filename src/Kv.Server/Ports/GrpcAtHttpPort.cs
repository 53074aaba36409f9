// Owns the response to a gRPC call at the HTTP port. That port serves HTTP/1.1, and Kestrel would end the connection
// with a code that no gRPC library explains. So this speaks just enough HTTP/2 to give the first call a status.
using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;

namespace Kv.Server.Ports;

/// <param name="text">Of the status, in ASCII.</param>
/// <param name="idleTimeout">How long a connection may send no request.</param>
internal sealed class GrpcAtHttpPort(string text, TimeSpan idleTimeout)
{
    private const int FrameHeadBytes = 9;

    /// <summary>Before its first call, a client sends a few small frames.</summary>
    private const int OpeningBytesMax = 4_096;

    private const byte Headers = 1;
    private const byte Settings = 4;
    private const byte GoAway = 7;
    private const byte Acknowledge = 1;
    private const byte EndStreamAndHeaders = 5;

    private readonly byte[] _status =
    [
        .. Field(":status", "400"), .. Field("content-type", "application/grpc"),
        .. Field("grpc-status", $"{(int)StatusCode.Unimplemented}"), .. Field("grpc-message", text),
    ];

    /// <summary>Stands behind TLS, and before HTTP/1.1.</summary>
    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate http1)
    {
        bool isHttp2 = false;
        try
        {
            using CancellationTokenSource timeout = ConnectionGuard.NewTimeout(connection, idleTimeout);
            isHttp2 = await TakePrefaceAsync(connection.Transport.Input, timeout.Token);
            if (isHttp2)
            {
                await RejectAsync(connection.Transport, timeout);
                return;
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The caller is idle or gone. One that has only finished sending may still wait for a response.
            if (isHttp2 || !connection.ConnectionClosed.IsCancellationRequested)
            {
                return;
            }
        }

        await http1(connection);
    }

    private static async Task<bool> TakePrefaceAsync(PipeReader input, CancellationToken cancellationToken)
    {
        byte[] preface = ConnectionGuard.Preface;
        while (true)
        {
            ReadResult result = await input.ReadAsync(cancellationToken);
            ReadOnlySequence<byte> first = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, preface.Length));
            if (result.IsCompleted || !preface.StartsWith(first.ToArray()))
            {
                input.AdvanceTo(first.Start);
                return false;
            }

            bool isWhole = first.Length == preface.Length;
            input.AdvanceTo(isWhole ? first.End : first.Start, first.End);
            if (isWhole)
            {
                return true;
            }
        }
    }

    /// <summary>The stream id of the first call; null = too much came before it.</summary>
    private static async Task<byte[]?> ReadFirstStreamAsync(PipeReader input, CancellationToken cancellationToken)
    {
        await using Stream stream = input.AsStream(leaveOpen: true);
        byte[] head = new byte[FrameHeadBytes];
        for (int left = OpeningBytesMax; left > 0;)
        {
            await stream.ReadExactlyAsync(head, cancellationToken);
            if (head[3] == Headers)
            {
                return head[5..];
            }

            int length = (head[0] << 16) | (head[1] << 8) | head[2];
            left -= FrameHeadBytes + length;
            await stream.ReadExactlyAsync(new byte[left > 0 ? length : 0], cancellationToken);
        }

        return null;
    }

    private static byte[] Frame(byte type, byte flags, ReadOnlySpan<byte> stream, ReadOnlySpan<byte> payload) =>
        [0, (byte)(payload.Length >> 8), (byte)payload.Length, type, flags, .. stream, .. payload];

    /// <summary>A literal header field of HPACK, without indexing.</summary>
    private static byte[] Field(string name, string value) => [0, .. Literal(name), .. Literal(value)];

    private static byte[] Literal(string value)
    {
        const int PrefixMax = 127;
        int rest = value.Length - PrefixMax;
        Base.Invariant.Require(rest < 128);
        byte[] length = rest < 0 ? [(byte)value.Length] : [PrefixMax, (byte)rest];
        return [.. length, .. Encoding.ASCII.GetBytes(value)];
    }

    private async Task RejectAsync(IDuplexPipe transport, CancellationTokenSource timeout)
    {
        byte[] none = new byte[sizeof(int)];
        await transport.Output.WriteAsync(Frame(Settings, 0, none, []), timeout.Token);
        if (await ReadFirstStreamAsync(transport.Input, timeout.Token) is { } stream)
        {
            byte[] response =
            [
                .. Frame(Settings, Acknowledge, none, []), .. Frame(Headers, EndStreamAndHeaders, stream, _status),
                .. Frame(GoAway, 0, none, [.. stream, .. none]),
            ];
            await transport.Output.WriteAsync(response, timeout.Token);
            timeout.CancelAfter(ConnectionGuard.LeaveMs);
            await ConnectionGuard.ReadToEndAsync(transport.Input, timeout.Token);
        }
    }
}
