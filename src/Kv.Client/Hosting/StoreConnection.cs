// Owns the stream to one store: opened by the first message, opened again by the next message after it was lost.
using System.Threading.Channels;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Hosting;

internal sealed class StoreConnection : IAsyncDisposable
{
    // A scan page and a value have limits of their own far below this.
    private const int ResponseBytesMax = 32 * 1024 * 1024;

    // Limits of the time after which TCP gives up a silent machine, also on an idle connection.
    private const int AcknowledgeSecondsMin = 3;
    private const int AcknowledgeSecondsMax = 60;

    // Unbounded by itself: the pump's window per store bounds what can be in it. The pump itself hands a message to
    // the socket, which never blocks.
    private readonly Channel<PipelineRequest> _outgoing = Channel.CreateUnbounded<PipelineRequest>(
        new UnboundedChannelOptions { SingleReader = true, AllowSynchronousContinuations = true });

    private readonly CancellationTokenSource _stop = new();
    private readonly string _address;
    private readonly KvClientOptions _options;
    private readonly GrpcChannelTls? _tls;
    private readonly IClientTransportSink _sink;
    private readonly ILogger? _log;
    private readonly Task _running;
    private readonly SlowMessage _arriving;
    private Task _resolving = Task.CompletedTask;
    private string? _sentToken;

    // These are shared between the pump and the stream's tasks. The source ends the open stream; null = there is none.
    private volatile CancellationTokenSource? _open;
    private volatile bool _isRetired;
    private volatile bool _wasHeard;

    public StoreConnection(
        string address, KvClientOptions options, GrpcChannelTls? tls, IClientTransportSink sink, ILogger? log)
    {
        _tls = tls;
        _address = address;
        _options = options;
        _sink = sink;
        _log = log;
        _arriving = new SlowMessage(() => Report(new PipelineResponse()));
        _running = RunAsync();
    }

    public bool IsOpen => _open is not null;

    /// <summary>It gets no more messages, and waits for late responses as long as an operation does.</summary>
    public void Retire()
    {
        _isRetired = true;
        _wasHeard = false;
        CloseAfter(_options.OperationTimeout);
    }

    /// <summary>Undoes <see cref="Retire"/> if the store has been heard since.</summary>
    public bool TryResume()
    {
        if (!_wasHeard || !IsOpen)
        {
            return false;
        }

        _isRetired = false;
        CloseAfter(Timeout.InfiniteTimeSpan);
        return true;
    }

    public void Send(PipelineRequest message)
    {
        if (!_outgoing.Writer.TryWrite(message))
        {
            _sink.OnNotSent(_address, message, "the client was closed");
        }
    }

    public async ValueTask DisposeAsync()
    {
        _outgoing.Writer.TryComplete();
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stop.Dispose();
    }

    private void CloseAfter(TimeSpan time)
    {
        try
        {
            _open?.CancelAfter(time);
        }
        catch (ObjectDisposedException)
        {
            // The stream has just ended.
        }
    }

    private void Report(PipelineResponse message)
    {
        _wasHeard = true;
        _sink.OnResponses(_address, message);
    }

    private async Task RunAsync()
    {
        var machine = SeedMachine.Parse(_address);
        if (!Uri.TryCreate($"http://{machine.Address}", UriKind.Absolute, out Uri? uri) || uri.PathAndQuery != "/")
        {
            await RefuseAllAsync($"'{_address}' is not an address of the form host:port").ConfigureAwait(false);
            return;
        }

        using var channel = GrpcChannel.To(uri.Authority, new GrpcChannelOptions
        {
            Tls = _tls,
            Machine = machine.Index,
            ReceiveMessageBytesMax = ResponseBytesMax,
            ConnectTimeout = _options.AttemptTimeout,
            AcknowledgeTimeout = TimeSpan.FromSeconds(
                Math.Clamp(2 * _options.AttemptTimeout.TotalSeconds, AcknowledgeSecondsMin, AcknowledgeSecondsMax)),
            OnBytesReceived = OnBytesReceived,
        });
        while (await HasMoreAsync().ConfigureAwait(false))
        {
            _resolving = _resolving.IsCompleted ? ResolveSeedAsync(uri.IdnHost) : _resolving;
            await RunStreamAsync(channel).ConfigureAwait(false);
        }

        await _resolving.ConfigureAwait(false);
    }

    private void OnBytesReceived()
    {
        // A handshake does not show that the store serves.
        if (IsOpen)
        {
            _arriving.OnBytes();
        }
    }

    /// <summary>With each connection, since the machines of a name change.</summary>
    private async Task ResolveSeedAsync(string host)
    {
        if (_options.Seeds.Contains(_address))
        {
            int count = await HostDialer.CountMachinesAsync(host, _options.OperationTimeout, _stop.Token)
                .ConfigureAwait(false);
            _sink.OnSeedResolved(_address, count);
        }
    }

    private async Task<bool> HasMoreAsync()
    {
        try
        {
            return await _outgoing.Reader.WaitToReadAsync(_stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>From opening to loss; reports what became of every message taken.</summary>
    private async Task RunStreamAsync(GrpcChannel channel)
    {
        // Ends the call; disposing it while it is being read would pull the ground from under the reader.
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        try
        {
            _sentToken = null;
            _outgoing.Reader.TryPeek(out PipelineRequest? next);
            PipelineRequest early = WithToken(next is not null && IsHarmless(next) ? next : new PipelineRequest());
            early.ReportsProgress = true;
            using IDuplexCall<PipelineRequest, PipelineResponse> call = await channel.OpenStreamAsync(
                GrpcClientTransport.Pipeline, prefersFraming: !_options.GrpcOnly, early, lost.Token)
                .ConfigureAwait(false);

            // A store answers with its headers before it has read anything. Until then no write is sent, so that
            // whatever waits when no connection comes about was surely not executed.
            await call.OpenAsync().ConfigureAwait(false);
            if (ReferenceEquals(early, next))
            {
                _outgoing.Reader.TryRead(out _);
            }

            await RunOpenAsync(call, lost).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            _log?.LogDebug("store at {Address}: cannot connect: {Detail}", _address, e.Detail);
            RefuseWaiting(e.Detail);
        }
    }

    private static bool IsHarmless(PipelineRequest message) =>
        message.Requests is [] or [{ Routes: not null }] or [{ Get: not null }];

    private PipelineRequest WithToken(PipelineRequest message)
    {
        if (_options.TokenSource?.Invoke() is { } token && token != _sentToken)
        {
            message.Token = _sentToken = token;
        }

        return message;
    }

    private async Task RunOpenAsync(IDuplexCall<PipelineRequest, PipelineResponse> call, CancellationTokenSource lost)
    {
        _log?.LogDebug("store at {Address}: connected", _address);
        _arriving.OnComplete();
        _open = lost;
        if (_isRetired)
        {
            CloseAfter(_options.OperationTimeout);
        }

        Task<string> reading = ReadAsync(call);
        Task<string> writing = WriteAsync(call, lost.Token);
        Task<string> first = await Task.WhenAny(reading, writing).ConfigureAwait(false);
        string reason = await first.ConfigureAwait(false);
        if (reason.Length == 0)
        {
            // A write to a stream that the store has just ended does not learn the status. The reader does.
            reason = await reading.ConfigureAwait(false);
        }

        _open = null;
        await lost.CancelAsync().ConfigureAwait(false);
        await reading.ConfigureAwait(false);
        await writing.ConfigureAwait(false);
        _log?.LogDebug("store at {Address}: connection lost: {Reason}", _address, reason);
        RefuseWaiting(reason);
        if (!_isRetired)
        {
            _sink.OnDisconnected(_address, reason);
        }
    }

    private async Task<string> ReadAsync(IDuplexCall<PipelineRequest, PipelineResponse> call)
    {
        try
        {
            while (await call.ReadAsync().ConfigureAwait(false) is { } message)
            {
                _arriving.OnComplete();
                Report(message);
            }

            return "the store ended the stream";
        }
        catch (RpcException e)
        {
            return e.Detail;
        }
    }

    private async Task<string> WriteAsync(
        IDuplexCall<PipelineRequest, PipelineResponse> call, CancellationToken lost)
    {
        try
        {
            while (await _outgoing.Reader.WaitToReadAsync(lost).ConfigureAwait(false))
            {
                while (!lost.IsCancellationRequested && _outgoing.Reader.TryRead(out PipelineRequest? message))
                {
                    await call.WriteAsync(WithToken(message)).ConfigureAwait(false);
                }
            }

            return "the client was closed";
        }
        catch (RpcException e)
        {
            return e.Detail;
        }
        catch (OperationCanceledException)
        {
            return "the connection was lost";
        }
    }

    /// <summary>Gives back what was never written.</summary>
    private void RefuseWaiting(string reason)
    {
        while (_outgoing.Reader.TryRead(out PipelineRequest? message))
        {
            if (!_isRetired && message.Requests.Count > 0)
            {
                _sink.OnNotSent(_address, message, reason);
            }
        }
    }

    private async Task RefuseAllAsync(string reason)
    {
        while (await HasMoreAsync().ConfigureAwait(false))
        {
            RefuseWaiting(reason);
        }
    }
}
