// Owns what happens to a gRPC message before it is decoded (Memory law): its caller is checked, its bytes are reserved
// as they arrive, and its items are counted and reserved. The bytes stay in the call's body, where gRPC reads them
// next. What is malformed or over the port's limit is left for gRPC to report.
using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Ports;
using Kv.Store.Sharing;

namespace Kv.Server.Admission;

/// <param name="name">The method's, for the audit log.</param>
/// <param name="shape">Of its requests.</param>
/// <param name="messageBytesMax">The port's limit.</param>
internal sealed class MessageGate(string name, MessageShape shape, int messageBytesMax)
{
    /// <summary>A message begins with a compression flag and a big-endian length.</summary>
    public const int PrefixBytes = 5;

    /// <summary>
    /// A smaller message is decoded unseen. It can grow by <see cref="WorstGrowth"/> to 262 KiB, which is more than its
    /// call has reserved. That is bounded by the threads that decode: a request is counted before it can wait.
    /// </summary>
    private const int CountedBytesMin = 2 * 1024;

    /// <summary>While memory is ample, reserving the worst case of such a message is cheaper than counting.</summary>
    private const int UncountedBytesMax = 16 * 1024;

    /// <summary>Memory for each byte of a message, if every two bytes are an item.</summary>
    private const int WorstGrowth = MessageCost.RequestCopies + (MessageCost.RequestItemBytes / 2);

    private const int SmallItemsMax = 2_048;

    /// <summary>A pipeline has its token in its messages, and responds to each request of a rejected one.</summary>
    public bool IsPipeline { get; init; }

    /// <summary>Waits for the call's next message. Null = gRPC may read it, or the end of the requests.</summary>
    public async ValueTask<RegionError?> AdmitAsync(PortCall call, PipeReader body, CancellationToken cancellationToken)
    {
        ReadResult read = await body.ReadAtLeastAsync(PrefixBytes, cancellationToken);
        (bool isCompressed, long length) = PrefixOf(read.Buffer);
        long wholeBytes = PrefixBytes + length;
        if (length > messageBytesMax || (length < CountedBytesMin && !isCompressed))
        {
            KeepUnread(body, read.Buffer, PrefixBytes);
            return null;
        }

        RegionError? error = IsPipeline ? null : CheckCaller(call, length);
        error ??= call.ReserveBody(Math.Min(read.Buffer.Length, wholeBytes), wholeBytes, MessageCost.RequestCopies);
        if (error is null && read.Buffer.Length < wholeBytes && !read.IsCompleted)
        {
            using PortCall.ClientWait wait = call.WaitForClient();
            while (error is null && read.Buffer.Length < wholeBytes && !read.IsCompleted)
            {
                call.Arriving?.OnBytes();
                body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                read = await body.ReadAsync(cancellationToken);
                long arrivedBytes = Math.Min(read.Buffer.Length, wholeBytes);
                error = call.ReserveBody(arrivedBytes, wholeBytes, MessageCost.RequestCopies);
            }
        }

        try
        {
            if (error is null && read.Buffer.Length >= wholeBytes)
            {
                if (isCompressed || length >= FairShare.LargeBytesMin)
                {
                    await call.WaitForTurnAsync();
                }

                ReadOnlySequence<byte> message = read.Buffer.Slice(PrefixBytes, length);
                error = isCompressed ? AdmitCompressed(call, message) : AdmitWhole(call, message);
            }

            return error;
        }
        finally
        {
            KeepUnread(body, read.Buffer, wholeBytes);
        }
    }

    /// <summary>Waits for the next message without reserving it, and reports each part of it that arrives.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask WatchAsync(PipeReader body, Action onBytes, CancellationToken cancellationToken)
    {
        while (true)
        {
            ReadResult read = await body.ReadAsync(cancellationToken);
            onBytes();
            long length = PrefixOf(read.Buffer).Length;
            if (read.Buffer.Length >= PrefixBytes + length || length > messageBytesMax || read.IsCompleted)
            {
                KeepUnread(body, read.Buffer, PrefixBytes + length);
                return;
            }

            body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    /// <summary>Reads a pipeline's rejected message to its end, without keeping it.</summary>
    public async ValueTask DiscardAsync(
        PortCall call, PipeReader body, PipelineIds ids, CancellationToken cancellationToken)
    {
        ReadResult read = await body.ReadAsync(cancellationToken);
        (bool isCompressed, long left) = PrefixOf(read.Buffer);
        ReadOnlySequence<byte> buffer = read.Buffer.Slice(PrefixBytes);
        while (true)
        {
            ReadOnlySequence<byte> part = buffer.Slice(0, Math.Min(buffer.Length, left));
            left -= part.Length;
            try
            {
                Feed(ids, part, isCompressed, isWhole: left == 0);
            }
            finally
            {
                body.AdvanceTo(part.End);
            }

            if (left == 0)
            {
                return;
            }

            if (read.IsCompleted)
            {
                throw new InvalidDataException("the message is incomplete");
            }

            call.Arriving?.OnBytes();
            read = await body.ReadAsync(cancellationToken);
            buffer = read.Buffer;
        }
    }

    private static (bool IsCompressed, long Length) PrefixOf(in ReadOnlySequence<byte> buffer)
    {
        if (buffer.Length < PrefixBytes)
        {
            return (false, 0);
        }

        Span<byte> prefix = stackalloc byte[PrefixBytes];
        buffer.Slice(0, PrefixBytes).CopyTo(prefix);
        return (prefix[0] == 1, BinaryPrimitives.ReadUInt32BigEndian(prefix[1..]));
    }

    /// <summary>The last byte that was looked at stays unexamined, so that the next read returns at once.</summary>
    private static void KeepUnread(PipeReader body, in ReadOnlySequence<byte> buffer, long seenBytes) =>
        body.AdvanceTo(buffer.Start, buffer.GetPosition(Math.Max(0, Math.Min(buffer.Length, seenBytes) - 1)));

    private void Feed(PipelineIds ids, in ReadOnlySequence<byte> part, bool isCompressed, bool isWhole)
    {
        if (!isCompressed)
        {
            foreach (ReadOnlyMemory<byte> segment in part)
            {
                ids.Feed(segment.Span);
            }
        }
        else if (isWhole)
        {
            Inflate(part, ids.Feed);
        }
        else
        {
            throw Refusal.Of(
                Grpc.Core.StatusCode.ResourceExhausted,
                "a compressed message does not fit the memory for requests (memory.bytesMax); retry in 100 ms");
        }
    }

    private RegionError? CheckCaller(PortCall call, long length) =>
        length >= FairShare.LargeBytesMin && call.Admission.Callers is not null
            ? call.User.Admit(name, new Need(AccessRight.Any))
            : null;

    /// <summary>It is inflated once for its size, and again for its items, once it is reserved.</summary>
    private RegionError? AdmitCompressed(PortCall call, in ReadOnlySequence<byte> message)
    {
        if (call.Http.Request.Headers.GrpcEncoding != BoundedGzip.Name)
        {
            return null;
        }

        int length = 0;
        Inflate(message, part => length += part.Length);
        if (length < CountedBytesMin)
        {
            return null;
        }

        RegionError? error = IsPipeline ? null : CheckCaller(call, length);
        error ??= call.ReserveBody(message.Length + length, message.Length + length, MessageCost.RequestCopies);
        if (error is not null)
        {
            return error;
        }

        var plain = new ArrayBufferWriter<byte>(length);
        Inflate(message, part => plain.Write(part));
        return AdmitWhole(call, new ReadOnlySequence<byte>(plain.WrittenMemory));
    }

    private void Inflate(in ReadOnlySequence<byte> message, Action<ReadOnlySpan<byte>> take)
    {
        using Stream plain = new BoundedGzip(messageBytesMax)
            .CreateDecompressionStream(PipeReader.Create(message).AsStream());
        Span<byte> chunk = stackalloc byte[8 * 1024];
        for (int count = plain.Read(chunk); count > 0; count = plain.Read(chunk))
        {
            take(chunk[..count]);
        }
    }

    private RegionError? AdmitWhole(PortCall call, in ReadOnlySequence<byte> message)
    {
        if (IsPipeline && message.Length < UncountedBytesMax && call.TryReserveSpare(message.Length * WorstGrowth))
        {
            return null;
        }

        MessageCount count = shape.Count(message);
        if (count.Token is not null)
        {
            call.User.UseToken(count.Token);
            call.UpdateTenant();
        }

        if (IsPipeline && CheckCaller(call, message.Length) is { } denied)
        {
            return denied;
        }

        // In a pipeline, a list that is too long fails only its own request, if the message can be decoded.
        long itemsMax = ItemsMax(call.Admission);
        if (count.TooMany is not null && (!IsPipeline || count.Items > itemsMax))
        {
            return count.TooMany;
        }

        if (count.Items > itemsMax)
        {
            return new RegionError
            {
                Message = $"the message holds {count.Items} items, at most {itemsMax} are allowed (memory.bytesMax): "
                    + "split it",
                InvalidRequest = new InvalidRequest { Field = "message" },
            };
        }

        return call.ReserveRequest(
            (message.Length * MessageCost.RequestCopies) + (count.Items * MessageCost.RequestItemBytes),
            isSmall: message.Length < FairShare.LargeBytesMin && count.Items <= SmallItemsMax);
    }

    /// <summary>
    /// What fits the memory, and at least the largest request: each mutation may have an expectation.
    /// </summary>
    private static long ItemsMax(CallAdmission admission) => Math.Max(
        admission.Shares.Memory.Limit / MessageCost.RequestItemBytes,
        (2L * Math.Max(admission.Limits.StepCountMax, admission.Limits.MultiGetCountMax)) + SmallItemsMax);
}
