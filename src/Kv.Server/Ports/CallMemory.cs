using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Threading.RateLimiting;
using Google.Protobuf;
using Grpc.Core;
using Kv.Protocol.V1;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Ports;

/// <summary>
/// Limits the memory of the large messages of all calls on the client port. A request reserves its size before its body
/// is read; a response to a read reserves its size until the client has it. Small messages are never held back.
/// </summary>
internal sealed class CallMemory(long requestBytesMax, long responseBytesMax) : IDisposable
{
    private const int LargeBytesMin = 16 * 1024;

    /// <summary>A gRPC message begins with a compression flag and a big-endian length.</summary>
    private const int PrefixBytes = 5;

    /// <summary>An estimate of how much a compressed message grows.</summary>
    private const int CompressionRatio = 8;

    /// <summary>Streams that share a connection can block each other's flow control while they wait.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);

    private readonly Pool _requests = new(requestBytesMax);
    private readonly Pool _responses = new(responseBytesMax);
    private readonly Pool _gathering = new(responseBytesMax);
    private long _rejectedCount;

    /// <summary>Requests and responses that were rejected for lack of memory.</summary>
    public long RejectedCount => Volatile.Read(ref _rejectedCount);

    /// <summary>
    /// Runs a call that has one request, or rejects it as busy. It cannot wait: its unread body would use up the
    /// connection's flow-control window, which the admitted calls on that connection need.
    /// </summary>
    public async Task AdmitAsync(HttpContext http, RequestDelegate next)
    {
        string path = http.Request.Path.Value ?? "";
        bool isUnary = path.StartsWith("/kv.v1.", StringComparison.Ordinal) && path != "/kv.v1.Kv/Pipeline";
        long bytes;
        try
        {
            bytes = isUnary ? await PeekBytesAsync(http.Request.BodyReader, CancellationToken.None) : 0;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client has reset the call.
            return;
        }

        using RateLimitLease? lease = bytes < LargeBytesMin ? null : _requests.TryReserve(bytes);
        await (lease is { IsAcquired: false } ? RejectAsync(http, path) : next(http));
    }

    /// <summary>Waits until the next message of a stream fits; null = it is small, or the stream has ended.</summary>
    public async ValueTask<IDisposable?> ReserveNextAsync(PipeReader body, CancellationToken cancellationToken)
    {
        long bytes = await PeekBytesAsync(body, cancellationToken);
        if (bytes < LargeBytesMin)
        {
            return null;
        }

        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(WaitMax);
        try
        {
            return await _requests.ReserveAsync(bytes, patience.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw Refusal.Of(StatusCode.ResourceExhausted, Busy().Message);
        }
    }

    /// <summary>
    /// The response with its reservation, or a busy error in its place. Only reads are rejected, which can be repeated.
    /// </summary>
    public (Response Response, IDisposable? Reservation) Reserve(Response response, int bytes)
    {
        if (bytes < LargeBytesMin || response is { Get: null, MultiGet: null, Scan: null })
        {
            return (response, null);
        }

        RateLimitLease lease = _responses.TryReserve(bytes);
        return lease.IsAcquired ? (response, lease) : (new Response { Id = response.Id, Error = Busy() }, null);
    }

    /// <summary>Reserves a request's or a response's size until the response is sent. Null = it fits.</summary>
    public RegionError? Reserve(HttpResponse until, long bytes, bool isRequest)
    {
        if (bytes < LargeBytesMin)
        {
            return null;
        }

        RateLimitLease lease = (isRequest ? _requests : _responses).TryReserve(bytes);
        until.RegisterForDispose(lease);
        return lease.IsAcquired ? null : Busy();
    }

    /// <summary>Reserves a message of a stream until it is sent, or ends the stream.</summary>
    public IDisposable? ReserveMessage(long bytes) => bytes < LargeBytesMin ? null
        : _responses.TryReserve(bytes) is { IsAcquired: true } lease ? lease
        : throw Refusal.Of(StatusCode.ResourceExhausted, Busy().Message);

    /// <summary>Waits for the most that a routed read can hold while it gathers the parts of its response.</summary>
    public async ValueTask<IDisposable> ReserveGatheringAsync(long bytes, int waitMs, CancellationToken token)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(token);
        patience.CancelAfter(waitMs);
        try
        {
            return await _gathering.ReserveAsync(bytes, patience.Token);
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested)
        {
            throw Refusal.Of(StatusCode.ResourceExhausted, Busy().Message);
        }
    }

    public void Dispose()
    {
        _requests.Dispose();
        _responses.Dispose();
        _gathering.Dispose();
    }

    private static async ValueTask<long> PeekBytesAsync(PipeReader body, CancellationToken cancellationToken)
    {
        ReadOnlySequence<byte> buffer = (await body.ReadAtLeastAsync(PrefixBytes, cancellationToken)).Buffer;
        long bytes = buffer.Length < PrefixBytes ? 0 : BytesOf(buffer);

        // The last byte of the prefix stays unexamined, so that the next read returns at once.
        body.AdvanceTo(buffer.Start, buffer.GetPosition(Math.Min(buffer.Length, PrefixBytes - 1)));
        return bytes;
    }

    private static long BytesOf(ReadOnlySequence<byte> message)
    {
        Span<byte> prefix = stackalloc byte[PrefixBytes];
        message.Slice(0, PrefixBytes).CopyTo(prefix);
        return (long)BinaryPrimitives.ReadUInt32BigEndian(prefix[1..]) * (prefix[0] == 0 ? 1 : CompressionRatio);
    }

    private async Task RejectAsync(HttpContext http, string path)
    {
        if (!path.StartsWith("/kv.v1.Kv/", StringComparison.Ordinal))
        {
            http.Response.Headers["kv-error"] = "limited";
            await GrpcCalls.RejectAsync(http, StatusCode.ResourceExhausted, Busy().Message);
            return;
        }

        // Every response of kv.v1.Kv has region_error as field 1.
        byte[] message = [0, 0, 0, 0, 0, .. new WriteResponse { RegionError = Busy() }.ToByteArray()];
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), message.Length - PrefixBytes);
        http.Response.ContentType = "application/grpc";
        http.Response.AppendTrailer("grpc-status", "0");
        await http.Response.BodyWriter.WriteAsync(message);
    }

    private RegionError Busy()
    {
        const string Reason = "large messages use up the store's memory budget (memory.bytesMax)";
        Interlocked.Increment(ref _rejectedCount);
        return new RegionError
        {
            Message = Reason,
            ServerIsBusy = new ServerIsBusy { Reason = Reason, RetryAfterMs = 100 },
        };
    }

    /// <summary>Counts KiB. A message above the limit takes all of it.</summary>
    private sealed class Pool(long bytesMax) : IDisposable
    {
        private readonly ConcurrencyLimiter _limiter = new(
            new ConcurrencyLimiterOptions { PermitLimit = Permits(bytesMax), QueueLimit = int.MaxValue });

        public RateLimitLease TryReserve(long bytes) => _limiter.AttemptAcquire(Permits(Math.Min(bytes, bytesMax)));

        public ValueTask<RateLimitLease> ReserveAsync(long bytes, CancellationToken cancellationToken) =>
            _limiter.AcquireAsync(Permits(Math.Min(bytes, bytesMax)), cancellationToken);

        public void Dispose() => _limiter.Dispose();

        private static int Permits(long bytes) => (int)Math.Clamp(bytes >> 10, 1, int.MaxValue / 2);
    }
}
