// Owns the sending side to one store on one lane: a bounded queue, one connection, one task. A full queue drops, a
// broken connection drops what waits (raft sends again; what is old is worth nothing), and reconnecting backs off until
// the other store shows that it lives.
using System.Threading.Channels;
using Grpc.Core;
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;
using Kv.Server.Ports;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Peer;

internal sealed class PeerLane : IAsyncDisposable
{
    private const int EnvelopeCountMax = 4_096;
    private const long ControlBytesMax = 16L * 1024 * 1024;
    private const long DataBytesMax = 64L * 1024 * 1024;

    /// <summary>What waits shares a message up to so much: small envelopes are what gains by it.</summary>
    private const int JoinedBytesMax = 1024 * 1024;

    /// <summary>The send window cannot see the appends that wait in the kernel (Link law).</summary>
    private const int KernelBytesMax = 128 * 1024;

    /// <summary>First wait after a connection broke or did not come about; doubled up to the longest one.</summary>
    public const int BackOffMsMin = 50;

    private const int BackOffMsMax = 1_000;

    private readonly StoreIdentity _identity;
    private readonly StoreInfo _to;
    private readonly Lane _lane;
    private readonly ILogger _log;
    private readonly int _backOffMsMin;
    private readonly PlannedStop _stop;

    // The raft loop itself hands a message to the connection, which takes it and returns: one thread switch less on the
    // way of every append. Nothing it runs there waits.
    private readonly Channel<StoreEnvelope> _queue = Channel.CreateBounded<StoreEnvelope>(
        new BoundedChannelOptions(EnvelopeCountMax) { SingleReader = true, AllowSynchronousContinuations = true });

    private readonly CancellationTokenSource _ended = new();

    // One permit: the wait under way, or the next one, ends at once.
    private readonly SemaphoreSlim _mayTry = new(0, 1);
    private readonly GrpcChannel _channel;
    private readonly Task _running;
    private readonly Action<Welcome>? _onWelcome;
    private long _bytes;
    private string? _said;

    // Ends the newest connection. Any thread may use it.
    private volatile CancellationTokenSource? _open;

    public PeerLane(
        StoreIdentity identity,
        StoreInfo to,
        Lane lane,
        ILogger log,
        int backOffMsMin = BackOffMsMin,
        Action<Welcome>? onWelcome = null,
        GrpcChannelTls? tls = null,
        PacketLoss? loss = null,
        PlannedStop? stop = null)
    {
        _stop = stop ?? new PlannedStop();
        _onWelcome = onWelcome;
        _backOffMsMin = backOffMsMin;
        _identity = identity;
        _to = to;
        _lane = lane;
        _log = log;

        // No pings: that the other store hangs shows by its heartbeats, and that its machine is gone, to the system.
        _channel = GrpcChannel.To(to.PeerAddress, new GrpcChannelOptions
        {
            Tls = tls,
            ConnectTimeout = TimeSpan.FromSeconds(2),

            // A stuck append lane has to last until its link counts as blocked (Link law).
            AcknowledgeTimeout = TimeSpan.FromSeconds(lane == Lane.Control ? 2 : 4),
            UnsentBytesMax = lane == Lane.Append ? KernelBytesMax : null,
            OnSegmentsSent = loss is null ? null : loss.Count,
            KeepAlivePingDelay = Timeout.InfiniteTimeSpan,
            KeepAlivePingTimeout = Timeout.InfiniteTimeSpan,
        });
        _running = RunAsync(_ended.Token);
    }

    public bool PrefersFraming { get; init; }

    /// <summary>Is called when an open connection has failed.</summary>
    public Action? OnLost { get; set; }

    /// <summary>
    /// In the queue, and in the message that is being written. Many small envelopes count as a full lane too: if one
    /// were dropped, raft would send all that wait before it again.
    /// </summary>
    public long UnsentBytes
    {
        get
        {
            long bytes = Volatile.Read(ref _bytes);
            bool isCrowded = bytes > 0 && _queue.Reader.Count >= EnvelopeCountMax / 2;
            return isCrowded ? DataBytesMax : bytes;
        }
    }

    public bool TrySend(StoreEnvelope envelope)
    {
        int size = SizeOf(envelope);
        long bytesMax = _lane == Lane.Control ? ControlBytesMax : DataBytesMax;
        if (Interlocked.Add(ref _bytes, size) <= bytesMax && _queue.Writer.TryWrite(envelope))
        {
            return true;
        }

        Interlocked.Add(ref _bytes, -size);
        return false;
    }

    /// <summary>The other store has shown that it lives anew. Any thread may call it.</summary>
    public void TryNow()
    {
        try
        {
            _mayTry.Release();
        }
        catch (SemaphoreFullException)
        {
            // It was said already.
        }
        catch (ObjectDisposedException)
        {
            // Another link has taken the place of this one.
        }
    }

    /// <summary>Replaces the open connection. Any thread may call it.</summary>
    public void Reconnect()
    {
        try
        {
            _open?.CancelAfter(TimeSpan.Zero);
        }
        catch (ObjectDisposedException)
        {
            // It has already ended.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        _queue.Writer.TryComplete();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _channel.Dispose();
        _ended.Dispose();
        _mayTry.Dispose();
    }

    /// <summary>Rough bytes in memory; entries and snapshots are what can be large.</summary>
    private static int SizeOf(StoreEnvelope envelope)
    {
        const int Fixed = 128;
        int size = Fixed + envelope.Probe.Length + (envelope.Notices.Count * Fixed);
        for (int place = 0; place < envelope.Messages.Count; place++)
        {
            RaftMessage message = envelope.Messages[place];
            size += Fixed;
            for (int i = 0; i < message.Entries.Count; i++)
            {
                size += Fixed + message.Entries[i].Data.Length;
            }
        }

        for (int i = 0; i < envelope.Appends.Count; i++)
        {
            size += (Fixed * envelope.Appends[i].Payloads.Count) + envelope.Appends[i].CalculateSize();
        }

        for (int i = 0; i < envelope.SnapshotChunks.Count; i++)
        {
            size += Fixed + envelope.SnapshotChunks[i].Data.Length;
        }

        for (int i = 0; i < envelope.Forwarded.Count; i++)
        {
            size += Fixed + envelope.Forwarded[i].CalculateSize();
        }

        return size + (envelope.Report is null ? 0 : Fixed * (1 + envelope.Report.Regions.Count));
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        int backOff = _backOffMsMin;
        while (!cancellationToken.IsCancellationRequested)
        {
            bool wasOpen = false;
            try
            {
                // Nothing to say, nothing to open: the first envelope asks for the connection.
                await _queue.Reader.WaitToReadAsync(cancellationToken);
                using var broken = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                using IDuplexCall<StoreEnvelope, Welcome> call = await _channel.OpenStreamAsync(
                    PeerMethods.Exchange, PrefersFraming && _lane == Lane.Append, first: null, broken.Token);
                await OpenAsync(call);
                wasOpen = true;
                _stop.OnStreamOpened();
                _open = broken;
                backOff = _backOffMsMin;
                await PumpAsync(call, broken);
            }
            catch (Exception) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            catch (RpcException e)
            {
                backOff = e.StatusCode == StatusCode.FailedPrecondition ? Math.Max(backOff, BackOffMsMax) : backOff;
                _stop.OnStreamEnded(e.Detail);
                Say(e.StatusCode, e.Detail, wasOpen);
            }
            catch (Exception e)
            {
                // Whatever it is: a lane that ended would leave the other store out for good.
                Say(StatusCode.Internal, e.ToString(), wasOpen);
            }

            if (wasOpen)
            {
                OnLost?.Invoke();
            }

            Drop();
            backOff = await RestAsync(backOff, cancellationToken)
                ? _backOffMsMin
                : Math.Max(_backOffMsMin, Math.Min(backOff * 2, BackOffMsMax));
            Drop();
        }
    }

    /// <summary>True = the other store lives anew: it was not waited for any longer.</summary>
    private async Task<bool> RestAsync(int backOffMs, CancellationToken cancellationToken)
    {
        try
        {
            return await _mayTry.WaitAsync(backOffMs, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private async Task OpenAsync(IDuplexCall<StoreEnvelope, Welcome> call)
    {
        var to = new StoreId(_to.Id);
        await call.WriteAsync(new StoreEnvelope { Hello = _identity.Hello(to, _lane) });
        Welcome? welcome = await call.ReadAsync();
        if (welcome is null || welcome.StoreId != _to.Id)
        {
            throw Refusal.Of(
                StatusCode.FailedPrecondition,
                $"{_to.PeerAddress} responds as store {welcome?.StoreId ?? 0}, not {_to.Id}");
        }

        // The other side refuses another version itself. But what it could not read is this side's to keep from it.
        if (_identity.Check(welcome) is string refusal)
        {
            throw Refusal.Of(StatusCode.FailedPrecondition, refusal);
        }

        _onWelcome?.Invoke(welcome);
        if (_said is not null)
        {
            _log.LogInformation("connected to store {Store} again ({Lane})", _to.Id, _lane);
            _said = null;
        }
    }

    private async Task PumpAsync(IDuplexCall<StoreEnvelope, Welcome> call, CancellationTokenSource broken)
    {
        Task watching = WatchAsync(call, broken);
        try
        {
            while (await _queue.Reader.WaitToReadAsync(broken.Token))
            {
                while (_queue.Reader.TryRead(out StoreEnvelope? envelope))
                {
                    envelope = Join(envelope, out int bytes);
                    try
                    {
                        await call.WriteAsync(envelope);
                    }
                    finally
                    {
                        Interlocked.Add(ref _bytes, -bytes);
                    }
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The other side ended the stream, whose status says why, or this lane is closed.
        }
        finally
        {
            await broken.CancelAsync();
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await watching;
    }

    /// <summary>The envelope with those that wait behind it, as far as they fit.</summary>
    private StoreEnvelope Join(StoreEnvelope envelope, out int bytes)
    {
        var join = new EnvelopeJoin(envelope);
        bytes = SizeOf(envelope);
        while (_queue.Reader.TryPeek(out StoreEnvelope? next))
        {
            int size = SizeOf(next);
            if (bytes + size > JoinedBytesMax || !join.TryAdd(next))
            {
                break;
            }

            _queue.Reader.TryRead(out _);
            bytes += size;
        }

        return join.Envelope;
    }

    /// <summary>
    /// The answering side sends nothing after the welcome: a read that ends tells of the stream's end.
    /// </summary>
    private static async Task WatchAsync(IDuplexCall<StoreEnvelope, Welcome> call, CancellationTokenSource broken)
    {
        try
        {
            await call.ReadAsync();
        }
        finally
        {
            await broken.CancelAsync();
        }
    }

    private void Drop()
    {
        while (_queue.Reader.TryRead(out StoreEnvelope? envelope))
        {
            Interlocked.Add(ref _bytes, -SizeOf(envelope));
        }
    }

    /// <summary>Says each new reason once, not once per try.</summary>
    private void Say(StatusCode status, string detail, bool wasOpen)
    {
        string text = $"{status}: {detail}";
        if (_said != text)
        {
            _said = text;
            bool isFault = status is StatusCode.FailedPrecondition or StatusCode.Internal
                && !detail.Contains(StoreIdentity.CalledAsAnother, StringComparison.Ordinal);
            _log.Log(
                isFault ? LogLevel.Error : _stop.IsOn ? LogLevel.Information : LogLevel.Warning,
                "{What} store {Store} at {Address} ({Lane}): {Why}",
                wasOpen ? "lost" : "cannot reach",
                _to.Id,
                _to.PeerAddress,
                _lane,
                text);
        }
    }
}
