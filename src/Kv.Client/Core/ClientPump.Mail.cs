using Kv.Base;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Core;

// What other threads say: operations, cancellations, and what became of messages.
internal sealed partial class ClientPump
{
    private enum MailKind
    {
        Submit,
        Cancel,
        Responses,
        NotSent,
        Disconnected,
        Close,
        Action,
    }

    /// <inheritdoc/>
    public void OnResponses(string address, PipelineResponse message) =>
        _mailbox.Post(new Mail(MailKind.Responses, message, address));

    /// <inheritdoc/>
    public void OnNotSent(string address, PipelineRequest message, string reason) =>
        _mailbox.Post(new Mail(MailKind.NotSent, message, address, reason));

    /// <inheritdoc/>
    public void OnDisconnected(string address, string reason) =>
        _mailbox.Post(new Mail(MailKind.Disconnected, reason, address, reason));

    void IClientTransportSink.OnSeedResolved(string seed, int machineCount) =>
        Post(() => _stores.AddMachines(seed, machineCount));

    internal void Post(Action action) => _mailbox.Post(new Mail(MailKind.Action, action));

    internal void OnCancelled(ClientOperation operation) => _mailbox.Post(new Mail(MailKind.Cancel, operation));

    /// <summary>
    /// Begins an operation of the client's own, on the pump's turn: nobody waits for it, so it counts against no limit.
    /// A client that is closed does nothing more.
    /// </summary>
    internal void Start(ClientOperation operation)
    {
        if (_closed is null)
        {
            operation.AttachTo(this);
            Interlocked.Increment(ref _outstanding);
            Abandoned.NoteSettling(operation, 1);
            OnSubmitted(operation);
        }
    }

    private bool ReadMail()
    {
        List<Mail> mails = _mailbox.Drain();
        Session.OnOperations();
        foreach (Mail mail in mails)
        {
            switch (mail.Kind)
            {
                case MailKind.Submit:
                    OnSubmitted((ClientOperation)mail.Subject);
                    break;
                case MailKind.Cancel:
                    OnCancel((ClientOperation)mail.Subject);
                    break;
                case MailKind.Responses:
                    OnResponses(_stores.FindLane(mail.Address!), (PipelineResponse)mail.Subject);
                    break;
                case MailKind.NotSent:
                    OnNotSent(_stores.FindLane(mail.Address!), (PipelineRequest)mail.Subject, mail.Reason!);
                    break;
                case MailKind.Disconnected:
                    OnDisconnected(_stores.FindLane(mail.Address!), mail.Reason!);
                    break;
                case MailKind.Action:
                    ((Action)mail.Subject)();
                    break;
                case MailKind.Close:
                    OnClose((KvException)mail.Subject);
                    break;
                default:
                    throw Invariant.Unreachable(mail.Kind);
            }
        }

        return mails.Count > 0;
    }

    private void OnSubmitted(ClientOperation operation)
    {
        if (_closed is not null)
        {
            Interlocked.Decrement(ref _outstanding);
            operation.Complete(_closed);
            return;
        }

        if (!operation.HasMoved)
        {
            operation.SubmittedAt = Now;
            operation.Deadline = Now.PlusMs(BudgetMs(operation));
        }

        operation.IsRunning = true;
        _operations.Add(operation);
        operation.Begin(this);
        if (operation is { HasMoved: true, IsCancelAsked: true })
        {
            OnCancel(operation);
        }
    }

    private void OnCancel(ClientOperation operation)
    {
        if (operation.RunsIn(this))
        {
            operation.WasCancelled = true;
            EndEarly(operation, "was cancelled", new OperationCanceledException());
        }
    }

    private void OnClose(KvException reason)
    {
        _closed ??= reason;
        while (_operations.First is { } operation)
        {
            EndEarly(operation, "ended: the client was closed", _closed);
        }
    }

    private void OnResponses(StoreLane? lane, PipelineResponse message)
    {
        if (lane is null)
        {
            return;
        }

        _clusterId = _clusterId == 0 ? message.ClusterId : _clusterId;
        if (message.ClusterId != 0 && message.ClusterId != _clusterId)
        {
            OnStranger(lane, message);
            return;
        }

        OnHeard(lane);
        Limits.OnResponse(lane, message.Limits);
        if (message.Responses.Count == 0)
        {
            lane.TransferAt = Now;
        }

        // By index: the list's enumerator would be allocated.
        for (int i = 0; i < message.Responses.Count; i++)
        {
            Response response = message.Responses[i];
            Session.OnRegionTime(response.RegionTime);
            Parallel.OnResponse(response, Now);
            if (_window.Find(response.Id, lane) is { } call)
            {
                _window.Land(call, response);
                if (response.ResultCase == Response.ResultOneofCase.Get)
                {
                    lane.NoteAnswer(Now.Nanoseconds - call.SentAt.Nanoseconds - (response.WaitedMs * 1_000_000L));
                }

                if (response.Routes is { RegionError: null } routes)
                {
                    OnRoutes(routes);
                    Site.OnRoutes(lane, routes);
                }

                call.OnResponse(lane, response);
            }
            else if (Late.Find(response, lane) is { } late)
            {
                late.OnResponse(lane, response);
            }
        }
    }

    /// <summary>
    /// Another cluster's store is at the address of one of this client's. It does nothing for who names his cluster,
    /// and before the client knew its own it has sent no more than lookups.
    /// </summary>
    private void OnStranger(StoreLane lane, PipelineResponse message)
    {
        FailLane(
            lane,
            $"the store there belongs to cluster {new ClusterId(message.ClusterId)}, this client to "
            + $"{new ClusterId(_clusterId)}");
        lane.IsForeign = true;
        foreach (Response response in message.Responses)
        {
            if (_window.Find(response.Id, lane) is { } call)
            {
                _window.Land(call);
                call.OnNotSent(lane);
            }
        }
    }

    private void OnRoutes(RoutesResponse routes)
    {
        Session.OnRegionTime(routes.RegionTime);
        foreach (StoreInfo store in routes.Stores)
        {
            _stores.Learn(store);
        }

        foreach (RegionRoute route in routes.Routes)
        {
            Learn(route);
        }
    }

    private void OnNotSent(StoreLane? lane, PipelineRequest message, string reason)
    {
        if (lane is null)
        {
            return;
        }

        FailLane(lane, reason);
        foreach (Request request in message.Requests)
        {
            if (_window.Find(request.Id, lane) is { } call)
            {
                _window.Land(call);
                call.OnNotSent(lane);
            }
        }
    }

    private void OnDisconnected(StoreLane? lane, string reason)
    {
        if (lane is null)
        {
            return;
        }

        FailLane(lane, reason);
        while (lane.Flying.First is { } call)
        {
            _window.Land(call);
            call.OnInDoubt(lane);
        }
    }

    private void OnHeard(StoreLane lane)
    {
        if (lane.IsDown)
        {
            _lastFailure = null;
            _log?.LogInformation("store at {Address} responds again", lane.Address);
        }

        _hasHeard = true;
        lane.OnHeard(Now);
    }

    /// <summary>The store does not answer for now: what waits to be sent there goes elsewhere.</summary>
    private void FailLane(StoreLane lane, string reason)
    {
        if (!lane.IsDown && _closed is null)
        {
            bool isPlanned = reason.Contains(Protocol.NotReadyReasons.Stopping, StringComparison.Ordinal);
            LogLevel level = isPlanned ? LogLevel.Information : LogLevel.Warning;
            _log?.Log(level, "store at {Address} does not respond: {Reason}", lane.Address, reason);
        }

        _lastFailure = $"{lane.Address}: {reason}";
        lane.OnFailed(Now, reason, _random);
        lane.EndDelay();
        Site.OnSilence();
        while (lane.Ready.Current.First is { } call)
        {
            lane.Ready.Remove(call);
            call.Rotation++;
            DispatchSoon(call);
        }
    }

    private readonly record struct Mail(MailKind Kind, object Subject, string? Address = null, string? Reason = null);
}
