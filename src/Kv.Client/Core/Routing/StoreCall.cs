using System.Diagnostics;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>One request to one store, sent once.</summary>
/// <param name="pump">The client's.</param>
/// <param name="operation">Who wants it.</param>
/// <param name="lane">The way to the store.</param>
/// <param name="fill">Sets the command of the request.</param>
/// <param name="answered">Gets the answer; null = there is none.</param>
internal sealed class StoreCall(
    ClientPump pump, ClientOperation operation, StoreLane lane, Action<Request> fill, Action<Response?> answered)
    : Call(costBytes: 64)
{
    private bool _isOver;

    public override bool Wanted => !_isOver && operation.Wants(this);

    public override Activity? Span => operation.Span;

    public override Instant Deadline => operation.Deadline;

    public override int AttemptTimeoutMs(KvClientOptions options) => (int)options.AttemptTimeout.TotalMilliseconds;

    public override void Dispatch()
    {
        if (!Wanted)
        {
            return;
        }

        if (lane.IsDown && !lane.MayProbe(pump.Now))
        {
            End(null);
        }
        else
        {
            pump.Queue(this, lane);
        }
    }

    public override void Fill(Request request) => fill(request);

    public override void OnResponse(StoreLane from, Response response) => End(response);

    public override void OnNotSent(StoreLane to) => End(null);

    public override void OnInDoubt(StoreLane to) => End(null);

    /// <summary>The operation is over.</summary>
    public void Detach()
    {
        if (!InFlight)
        {
            List?.Remove(this);
        }
    }

    private void End(Response? response)
    {
        if (Wanted)
        {
            _isOver = true;
            answered(response);
        }
    }
}
