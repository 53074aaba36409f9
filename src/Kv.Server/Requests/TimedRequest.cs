using System.Diagnostics;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Requests;
using Kv.Store.Sharing;
using Kv.Store.Timing;

namespace Kv.Server.Requests;

/// <summary>One request between its arrival and its response. Its caller reuses the object afterwards.</summary>
internal sealed class TimedRequest(RequestCaller caller) : RequestTimes, IResponseSink
{
    public const int StagesMax = 5;

    public IResponseSink Caller => caller.Sink;

    public RequestTimes Times => this;

    public RequestMemory Memory { get; } = new(caller.User.Shares, caller.IsPaid);

    public RequestKind Kind { get; private set; }

    public ulong Region { get; private set; }

    public Instant Arrived { get; private set; }

    /// <summary>Null unless the request is traced and this store exports traces.</summary>
    public Activity? Span { get; set; }

    public required bool IsPooled { get; init; }

    public TimedRequest? NextFree { get; set; }

    public void Begin(Request request, Instant now) =>
        (Kind, Region, Arrived) = (RequestNames.KindOf(request), request.RegionId, now);

    public void OnResponse(Response response)
    {
        response = Memory.End(response);
        caller.Observer.OnResponse(this, response, caller);
        Span = null;
        Clear();
        caller.Return(this);
        caller.User.Filter(response);
        caller.Sink.OnResponse(response);
    }

    /// <summary>Divides the time until <paramref name="now"/>. A request that failed ends in the stage it was in.
    /// </summary>
    public Span<StageTime> Stages(Instant now, Span<StageTime> buffer)
    {
        var stages = new StageList(buffer, Arrived, now);
        if (Admitted != Instant.Zero)
        {
            stages.Add(Stage.KeyWait, Admitted);
        }

        if (IsForwarded)
        {
            stages.Add(Stage.Forward);
        }
        else if (Entry is { } entry)
        {
            stages.Add(Stage.Queue, entry.Proposed);
            stages.Add(Stage.LogSync, entry.Synced);
            stages.Add(Stage.Replication, entry.Committed);
            stages.Add(Stage.Apply);
        }
        else if (Confirmed != Instant.Zero)
        {
            stages.Add(Stage.ReadIndex, Confirmed);
        }

        stages.Add(Kind is >= RequestKind.Put and <= RequestKind.Resolve ? Stage.Queue : Stage.Read);
        return buffer[..stages.Count];
    }

    private ref struct StageList(Span<StageTime> buffer, Instant start, Instant now)
    {
        private readonly Span<StageTime> _buffer = buffer;
        private Instant _at = start;
        private bool _isComplete;

        public int Count { get; private set; }

        /// <summary>A stage without an end is the last.</summary>
        public void Add(Stage stage, Instant end = default)
        {
            if (!_isComplete)
            {
                // Loops note the start of their turn, which can lie before the request's arrival.
                _isComplete = end == Instant.Zero || end > now;
                end = _isComplete ? now : Instant.Later(end, _at);
                _buffer[Count++] = new StageTime(stage, end.Nanoseconds - _at.Nanoseconds);
                _at = end;
            }
        }
    }
}
