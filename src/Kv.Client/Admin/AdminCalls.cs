// Owns the way of an administration call to the store that answers it: the channels, whom to ask, how often, and what a
// failure is called.
using System.Collections.Concurrent;
using System.Globalization;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Client.Admin;

/// <summary>Sends the calls to the stores of a cluster. Connects to nothing before the first one.</summary>
/// <param name="seeds">Client addresses that <see cref="TryParseAddress"/> accepts, tried in order.</param>
/// <param name="callTimeout">For each call, all attempts included.</param>
/// <param name="clock">For timeouts and waits.</param>
/// <param name="tls">Null = in the clear.</param>
internal sealed class AdminCalls(string[] seeds, TimeSpan callTimeout, TimeProvider clock, GrpcChannelTls? tls)
    : IAdminCalls
{
    /// <summary>Names the store to ask; empty = that is not known now.</summary>
    internal const string LeaderAddressTrailer = "kv-leader-address";

    /// <summary>Stores name the one to ask; more than this many in a row means that they do not agree yet.</summary>
    private const int RedirectsMax = 4;

    /// <summary>Channels kept; more addresses than stores can have means that the stores make them up.</summary>
    private const int ChannelsMax = 1024;

    /// <summary>A page of regions with the longest keys.</summary>
    private const int AnswerBytesMax = 32 * 1024 * 1024;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan AttemptTimeoutMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AcknowledgeTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Before all seeds are tried again. Elections take about a second.</summary>
    private static readonly TimeSpan RetryWait = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentDictionary<string, GrpcChannel> _channels = new(StringComparer.Ordinal);
    private readonly SeedMachines _machines = new(seeds, clock);
    private volatile bool _isClosed;

    public Func<string>? Token { get; init; }

    /// <summary>The part of a change's timeout in which placement has to be found; null = all of it.</summary>
    public TimeSpan? SearchTimeout { get; init; }

    public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        AdminRoute route,
        CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        ArgumentNullException.ThrowIfNull(request);
        return route switch
        {
            AdminRoute.Repeated => CallRepeatedlyAsync(method, request, callTimeout, cancellationToken),
            AdminRoute.Once => CallOnceAsync(method, request, cancellationToken),
            AdminRoute.Seeds => CallSeedsAsync(method, request, cancellationToken),
            _ => throw new ArgumentOutOfRangeException(nameof(route), route, null),
        };
    }

    public ValueTask DisposeAsync()
    {
        _isClosed = true;
        foreach (GrpcChannel channel in _channels.Values)
        {
            channel.Dispose();
        }

        return ValueTask.CompletedTask;
    }

    internal static bool TryParseAddress(string address, out Uri uri)
    {
        // The port must be spelled out: for a URI it has a default.
        ReadOnlySpan<char> port = address.AsSpan(address.LastIndexOf(':') + 1);
        bool isAddress = Uri.TryCreate("http://" + address, UriKind.Absolute, out Uri? parsed)
            && parsed is { PathAndQuery: "/", UserInfo.Length: 0 }
            && ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out ushort number)
            && number > 0;
        uri = isAddress ? parsed! : new Uri("http://0.0.0.0");
        return isAddress;
    }

    /// <summary>
    /// A change that must not be sent again while the first copy of it may be under way: who answers for it is found
    /// out before, by a call that may be repeated, and that store gets all the time that is left. Only when it surely
    /// has not begun the change, the search goes on.
    /// </summary>
    private async ValueTask<TResponse> CallOnceAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, TRequest request, CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        long start = clock.GetTimestamp();
        TimeSpan search = SearchTimeout is { } own && own < callTimeout ? own : callTimeout;
        TimeSpan searchLeft = search;
        while (true)
        {
            ClusterStatusResponse status = await CallRepeatedlyAsync(
                AdminMethods.ClusterStatus, new ClusterStatusRequest(), searchLeft, cancellationToken)
                .ConfigureAwait(false);
            long sent = clock.GetTimestamp();
            (TResponse? answer, AdminFailure? failure) = await SendAsync(
                method, request, status.AnsweredBy, start, cancellationToken).ConfigureAwait(false);
            if (answer is not null)
            {
                return answer;
            }

            // The time that the change has waited for its turn was no search.
            search += failure!.IsUnsent ? TimeSpan.Zero : clock.GetElapsedTime(sent);
            searchLeft = (search < callTimeout ? search : callTimeout) - clock.GetElapsedTime(start) - RetryWait;
            if (!failure.IsNotTaken || searchLeft <= TimeSpan.Zero)
            {
                throw OnceFailure(method.Method.Name, failure);
            }

            await Task.Delay(RetryWait, clock, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Sends a change to a store, and to whom it names instead.</summary>
    private async ValueTask<(TResponse? Answer, AdminFailure? Failure)> SendAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        string address,
        long start,
        CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        for (int redirects = 0; ; redirects++)
        {
            TimeSpan left = callTimeout - clock.GetElapsedTime(start);
            try
            {
                TResponse answer = await ChannelTo(address).CallUnaryAsync(
                    method,
                    request,
                    Within(left > TimeSpan.Zero ? left : TimeSpan.FromMilliseconds(1)),
                    cancellationToken).ConfigureAwait(false);
                return (answer, null);
            }
            catch (RpcException cause)
            {
                cancellationToken.ThrowIfCancellationRequested();
                string? next = WhereNext(cause);
                if (next is null || redirects == RedirectsMax)
                {
                    return (null, new AdminFailure(address, cause, IsRedirect: next is not null));
                }

                address = next;
            }
        }
    }

    /// <summary>Asks the seeds again and again, until one answers or refuses, or the time is over.</summary>
    private async ValueTask<TResponse> CallRepeatedlyAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        long start = clock.GetTimestamp();
        var failures = new List<AdminFailure>();
        while (true)
        {
            TimeSpan left = timeout - clock.GetElapsedTime(start);
            TResponse? answer = await AskSeedsAsync(method, request, left, failures, cancellationToken)
                .ConfigureAwait(false);
            if (answer is not null)
            {
                return answer;
            }

            // Just after a bootstrap, a founder may not have joined while the others elect their leader.
            if (failures.Exists(static failure => failure.IsRedirect || failure.IsUnknown))
            {
                failures.RemoveAll(static failure => Protocol.StoreSuccession.IsFromEmptyStore(failure.Cause.Detail));
            }

            left = timeout - clock.GetElapsedTime(start);
            if (left <= RetryWait || !failures.TrueForAll(static failure => failure.IsPassing))
            {
                throw Failure(method.Method.Name, failures);
            }

            await Task.Delay(RetryWait, clock, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>For what is asked of the seeds themselves: that one does not answer is news, too.</summary>
    private async ValueTask<TResponse> CallSeedsAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, TRequest request, CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        var failures = new List<AdminFailure>();
        return await AskSeedsAsync(method, request, callTimeout, failures, cancellationToken).ConfigureAwait(false)
            ?? throw Failure(method.Method.Name, failures);
    }

    /// <summary>
    /// Asks each seed once, and whom it names. Null = none answered, and <paramref name="failures"/> holds what each
    /// store said last.
    /// </summary>
    private async ValueTask<TResponse?> AskSeedsAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        TimeSpan timeout,
        List<AdminFailure> failures,
        CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        long start = clock.GetTimestamp();
        IReadOnlyList<string> machines = await _machines.ListAsync(timeout / 4, cancellationToken)
            .ConfigureAwait(false);
        for (int i = 0; i < machines.Count; i++)
        {
            string? address = machines[i];
            for (int redirects = 0; address is not null && redirects <= RedirectsMax; redirects++)
            {
                cancellationToken.ThrowIfCancellationRequested();
                TimeSpan left = timeout - clock.GetElapsedTime(start);
                if (left <= TimeSpan.Zero && failures.Count > 0)
                {
                    return null;
                }

                // What is left is shared out, so that one silent store leaves time for the others.
                TimeSpan share = left / (machines.Count - i);
                TimeSpan attempt = share > AttemptTimeoutMin || left < AttemptTimeoutMin ? share : AttemptTimeoutMin;
                try
                {
                    return await ChannelTo(address).CallUnaryAsync(
                        method,
                        request,
                        Within(attempt),
                        cancellationToken).ConfigureAwait(false);
                }
                catch (RpcException cause)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    RequireOpen();
                    string? next = WhereNext(cause);
                    Note(new AdminFailure(address, cause, IsRedirect: next is not null), failures);
                    address = next;
                }
            }
        }

        return null;
    }

    private static void Note(AdminFailure failure, List<AdminFailure> failures)
    {
        // The last attempt may have had little time: what the store said before tells more.
        int known = failures.FindIndex(item => item.Address == failure.Address);
        if (known < 0)
        {
            failures.Add(failure);
        }
        else if (failure.Cause.StatusCode != StatusCode.DeadlineExceeded)
        {
            failures[known] = failure;
        }
    }

    // A store that cannot answer names the one that can, or leaves it to the next seed; what is wrong with the request
    // itself is wrong everywhere.
    private static string? WhereNext(RpcException cause)
    {
        string? leader = cause.Trailers.GetText(LeaderAddressTrailer);
        if (!string.IsNullOrEmpty(leader) && TryParseAddress(leader, out _))
        {
            return leader;
        }

        return cause.StatusCode switch
        {
            StatusCode.InvalidArgument => throw new KvInvalidRequestException("", cause.Detail),
            StatusCode.NotFound or StatusCode.AlreadyExists => throw new KvException(cause.Detail, cause),
            StatusCode.PermissionDenied or StatusCode.Unauthenticated =>
                throw new KvAccessDeniedException(cause.Detail),
            _ => null,
        };
    }

    private static KvException Failure(string call, List<AdminFailure> failures)
    {
        // What a store said weighs more than that another could not be reached, and both more than "ask another".
        AdminFailure failure = failures.FindLast(item => !item.IsPassing)
            ?? failures.FindLast(item => item.IsSilence)
            ?? failures[^1];
        if (failure.IsPassing && failures.Exists(static item => item.IsUnadmitted))
        {
            return new KvUnavailableException($"no store admits the call {call}: {Describe(failures)}", failure.Cause);
        }

        if (failure.IsPassing && failures.Exists(item => item.IsRedirect || item.IsUnknown))
        {
            return AdminMethods.AsksLeader(call)
                ? new KvException($"{call} found no store that leads the region: {Describe(failures)}", failure.Cause)
                : KvUnavailableException.NoPlacement(Describe(failures), failure.Cause);
        }

        RpcException cause = failure.Cause;
        return cause.StatusCode switch
        {
            StatusCode.Unavailable =>
                new KvUnavailableException($"no store is reachable for {call}: {Describe(failures)}", cause),
            StatusCode.DeadlineExceeded =>
                new KvTimeoutException($"{call} got no response in time: {Describe(failures)}"),
            StatusCode.Unimplemented when WrongPort.IsIn(cause.Detail) => new KvException(failure.Describe(), cause),
            StatusCode.Unimplemented => new KvException(
                $"{failure.Address} does not implement {call}: the store needs an upgrade, or the address is "
                    + "not the client port of a KvStore of this version",
                cause),
            _ => new KvException($"{cause.Detail} (said {failure.Address})", cause),
        };
    }

    private static KvException OnceFailure(string call, AdminFailure failure) =>
        failure is { IsSilence: true, IsNotTaken: false }
        ? new KvUndeterminedException(
            $"{call}: {failure.Describe()}; the change continues if it has started: check the region before you retry",
            failure.Cause)
        : Failure(call, [failure]);

    private static string Describe(List<AdminFailure> failures) =>
        string.Join(", ", failures.Select(failure => failure.Describe()).Distinct(StringComparer.Ordinal));

    private CallOptions Within(TimeSpan timeout) => new() { Timeout = timeout, Token = Token?.Invoke() };

    private void RequireOpen()
    {
        if (_isClosed)
        {
            throw KvUnavailableException.Closed();
        }
    }

    private GrpcChannel ChannelTo(string address)
    {
        RequireOpen();
        if (_channels.TryGetValue(address, out GrpcChannel? channel))
        {
            return channel;
        }

        var machine = SeedMachine.Parse(address);
        if (_channels.Count >= ChannelsMax || !TryParseAddress(machine.Address, out _))
        {
            throw new KvException($"a store redirected the call to '{address}', which is not a valid address");
        }

        channel = GrpcChannel.To(machine.Address, new GrpcChannelOptions
        {
            Machine = machine.Index,
            ConnectTimeout = ConnectTimeout,
            AcknowledgeTimeout = AcknowledgeTimeout,
            ReceiveMessageBytesMax = AnswerBytesMax,
            Tls = tls,
        });
        if (_channels.TryAdd(address, channel))
        {
            return channel;
        }

        channel.Dispose();
        return _channels[address];
    }
}
