// Owns one Pipeline stream. One task reads and submits, one writes; responses come from any thread and are handed over
// by a channel whose bound is the number of requests under way (a request has exactly one response). A client that does
// not read is first read from no more, and cut off when too many bytes wait for it.
using System.IO.Pipelines;
using System.Threading.Channels;
using Grpc.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Ports;
using Kv.Server.Requests;
using Kv.Store.Access;
using Kv.Store.Requests;

namespace Kv.Server.Client;

internal sealed class PipelineStream : IResponseSink, IDisposable
{
    /// <summary>No message grows beyond this unless one response alone does (Wire law: 3 MiB in all).</summary>
    private const int MessageBytesTarget = 1024 * 1024;

    private const int ResponsesPerMessageMax = 1_024;
    private const int SmallResponseBytes = 64;
    private const int TokenCharsMax = 1_024;
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(5);

    private readonly Channel<(Response Response, IDisposable? Reservation)> _ready =
        Channel.CreateUnbounded<(Response, IDisposable?)>(
            new UnboundedChannelOptions { SingleReader = true, AllowSynchronousContinuations = false });

    /// <summary>Of the responses in the message that the writer is building or sending.</summary>
    private readonly List<IDisposable> _reservations = [];

    private readonly DoorSwitch _door;
    private readonly RequestCaller _caller;
    private readonly CallMemory _memory;
    private readonly Limits _limits;
    private readonly int _inFlightMax;
    private readonly long _waitingBytesMax;
    private readonly SemaphoreSlim _room = new(0, 1);
    private readonly TaskCompletionSource _tooSlow = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly StreamContext _context;

    // Touched by reader, writer and responders, atomically. Starts at 1 for the reader itself: whoever brings it to
    // zero ends the stream.
    private int _inFlight = 1;
    private int _readerWaits;
    private long _waitingBytes;

    public PipelineStream(
        DoorSwitch door, RequestObserver observer, CallMemory memory, Limits limits, int inFlightMax,
        long waitingBytesMax, StreamContext context, Caller user)
    {
        _door = door;
        _caller = new RequestCaller(observer, this, context.Peer, user);
        _memory = memory;
        _limits = limits;
        _inFlightMax = inFlightMax;
        _waitingBytesMax = waitingBytesMax;
        _context = context;
    }

    /// <summary>One more than are allowed: the reader counts as well.</summary>
    private bool HasRoom => Volatile.Read(ref _inFlight) <= _inFlightMax + 1
        && Interlocked.Read(ref _waitingBytes) <= _waitingBytesMax / 8;

    /// <summary>Runs until the client has ended its requests and has every answer, or either side fails.</summary>
    public async ValueTask RunAsync(
        IAsyncStreamReader<PipelineRequest> requests, IServerStreamWriter<PipelineResponse> responses)
    {
        Task writing = WriteAsync(responses, _context.CancellationToken);
        Task reading = ReadAsync(requests, _context.CancellationToken);
        Task cuttingOff = CutOffAsync();
        try
        {
            await await Task.WhenAny(reading, writing);

            // The client sent all it wants: the stream ends when the last answer is out. The reader must not leave
            // by itself: the writer could then end before the reader's task, and EndAsync would reset the call.
            Leave(1);
            await writing;
        }
        catch (Exception e) when (_tooSlow.Task.IsCompleted && e is OperationCanceledException or RpcException)
        {
            throw Refusal.Of(
                StatusCode.ResourceExhausted,
                $"the client does not read: more than {_waitingBytesMax} bytes of responses wait for it");
        }
        finally
        {
            _ready.Writer.TryComplete();
            await EndAsync(reading, writing);
            _reservations.ForEach(static reservation => reservation.Dispose());
            while (_ready.Reader.TryRead(out (Response, IDisposable? Reservation) unsent))
            {
                unsent.Reservation?.Dispose();
            }

            // The call's context is another's once this returns: nothing may abort it then.
            _tooSlow.TrySetCanceled();
            await cuttingOff.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void OnResponse(Response response)
    {
        // Taken first: another thread may send it at once. Fails only when the stream has ended: then nobody wants it.
        int size = SizeOf(response);
        (Response Response, IDisposable? Reservation) reserved = _memory.Reserve(response, size);
        size = ReferenceEquals(reserved.Response, response) ? size : SizeOf(reserved.Response);
        if (!_ready.Writer.TryWrite(reserved))
        {
            reserved.Reservation?.Dispose();
        }
        else if (Interlocked.Add(ref _waitingBytes, size) > _waitingBytesMax)
        {
            _tooSlow.TrySetResult();
        }
    }

    public void Dispose() => _room.Dispose();

    private async Task CutOffAsync()
    {
        await _tooSlow.Task;
        _context.Abort();
    }

    /// <summary>Waits for both tasks, so that none outlives the call; who holds on is cut off.</summary>
    private async Task EndAsync(Task reading, Task writing)
    {
        if (!writing.IsFaulted && !writing.IsCanceled)
        {
            await writing.WaitAsync(EndPatience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!reading.IsCompleted || !writing.IsCompleted)
        {
            _context.Abort();
        }

        await Task.WhenAll(reading, writing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ReadAsync(IAsyncStreamReader<PipelineRequest> requests, CancellationToken cancellationToken)
    {
        PipeReader body = _context.Body;
        while (true)
        {
            using IDisposable? reservation = await _memory.ReserveNextAsync(body, cancellationToken);
            if (!await requests.MoveNext(cancellationToken))
            {
                break;
            }

            PipelineRequest batch = requests.Current;
            if (batch.Requests.Count > _limits.PipelineCountMax)
            {
                throw Refusal.Of(
                    StatusCode.InvalidArgument,
                    $"the message holds {batch.Requests.Count} requests, at most {_limits.PipelineCountMax} are "
                    + $"allowed");
            }

            if (batch.Token.Length > 0)
            {
                _caller.User.UseToken(batch.Token[..Math.Min(batch.Token.Length, TokenCharsMax)]);
            }

            foreach (Request request in batch.Requests)
            {
                Interlocked.Increment(ref _inFlight);
                if (!HasRoom)
                {
                    await WaitForRoomAsync(cancellationToken);
                }

                _caller.Submit(_door, request);
            }

            // The reader keeps its last message until the next one comes, outside of any reservation.
            batch.Requests.Clear();
        }
    }

    private async Task WaitForRoomAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Interlocked.Exchange(ref _readerWaits, 1);
            if (HasRoom)
            {
                // A release that came in between is taken by the next wait, which then looks again.
                Interlocked.Exchange(ref _readerWaits, 0);
                return;
            }

            await _room.WaitAsync(cancellationToken);
        }
    }

    private void Leave(int count)
    {
        if (Interlocked.Add(ref _inFlight, -count) == 0)
        {
            _ready.Writer.TryComplete();
        }

        if (Interlocked.Exchange(ref _readerWaits, 0) == 1 && _room.CurrentCount == 0)
        {
            _room.Release();
        }
    }

    private async Task WriteAsync(
        IServerStreamWriter<PipelineResponse> responses, CancellationToken cancellationToken)
    {
        ChannelReader<(Response, IDisposable?)> ready = _ready.Reader;
        var message = new PipelineResponse();
        while (await ready.WaitToReadAsync(cancellationToken))
        {
            int taken = 0;
            long bytes = 0;
            while (ready.TryPeek(out (Response Response, IDisposable? Reservation) next))
            {
                Response response = next.Response;
                int size = SizeOf(response);
                if (message.Responses.Count > 0
                    && (bytes + size > MessageBytesTarget || message.Responses.Count >= ResponsesPerMessageMax))
                {
                    taken += message.Responses.Count;
                    await SendAsync(responses, message, bytes);
                    bytes = 0;
                }

                ready.TryRead(out _);
                if (next.Reservation is not null)
                {
                    _reservations.Add(next.Reservation);
                }

                message.Responses.Add(response);
                bytes += size;
            }

            if (message.Responses.Count > 0)
            {
                taken += message.Responses.Count;
                await SendAsync(responses, message, bytes);
            }

            Leave(taken);
        }
    }

    /// <summary>Sends the message, and empties it for the next.</summary>
    private async ValueTask SendAsync(
        IServerStreamWriter<PipelineResponse> responses, PipelineResponse message, long bytes)
    {
        message.ClusterId = _door.ClusterId;

        // The connection has the bytes when this returns; what follows waits until the client takes some of them.
        Task sending = responses.WriteAsync(message);
        Interlocked.Add(ref _waitingBytes, -bytes);
        await sending;
        message.Responses.Clear();
        _reservations.ForEach(static reservation => reservation.Dispose());
        _reservations.Clear();
    }

    /// <summary>Rough size: exact where values are, so that the bound holds, and cheap where nothing is.</summary>
    public static int SizeOf(Response response) => response.ResultCase switch
    {
        Response.ResultOneofCase.Get => SmallResponseBytes + response.Get.Value.Length,
        Response.ResultOneofCase.Write when response.Write.Results.Count == 0 => SmallResponseBytes,
        _ => SmallResponseBytes + response.CalculateSize(),
    };
}
