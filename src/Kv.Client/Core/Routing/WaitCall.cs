using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Sends nothing: an operation goes on after a wait.</summary>
internal sealed class WaitCall(ClientOperation operation, Action then) : Call(costBytes: 0)
{
    public override bool Wanted => !operation.IsCompleted;

    public override Instant Deadline => operation.Deadline;

    public override int AttemptTimeoutMs(KvClientOptions options) => throw Invariant.Unreachable(operation);

    public override void Dispatch()
    {
        if (Wanted)
        {
            then();
        }
    }

    public override void Fill(Request request) => throw Invariant.Unreachable(operation);

    public override void OnResponse(StoreLane lane, Response response) => throw Invariant.Unreachable(operation);

    public override void OnNotSent(StoreLane lane) => throw Invariant.Unreachable(operation);

    public override void OnInDoubt(StoreLane lane) => throw Invariant.Unreachable(operation);
}
