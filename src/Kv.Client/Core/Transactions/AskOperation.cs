using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Ends a transaction that others wait for: asks the region of its anchor what became of it, which makes that certain,
/// and then settles what it holds (Verdict law).
/// </summary>
internal sealed class AskOperation : RegionOperation
{
    private readonly KeyHeld _held;
    private readonly IReadOnlyList<KeySpan> _spans;
    private readonly Action _ended;
    private RegionCall? _call;
    private bool _isSettling;

    /// <param name="held">The hold that was met.</param>
    /// <param name="spans">Where keys of it are held, beside those that the verdict names.</param>
    /// <param name="ended">Called once, when the transaction holds nothing any more, or when that was given up.</param>
    public AskOperation(KeyHeld held, IReadOnlyList<KeySpan> spans, Action ended)
    {
        _held = held;
        _spans = spans;
        _ended = ended;
        Completed = _ =>
        {
            if (!_isSettling)
            {
                ended();
            }
        };
    }

    internal override string Kind => "ask";

    internal override bool IsWrite => false;

    internal override KvInvalidRequestException? Check(Limits limits) => null;

    internal override void Begin(ClientPump pump)
    {
        _call = new RegionCall(pump, this, _held.Anchor.Length);
        pump.DispatchSoon(_call);
    }

    internal override CachedRegion? Find(RegionCache cache, RegionCall call) => cache.Find(_held.Anchor.Span);

    internal override ReadOnlyMemory<byte> LookupKey(RegionCall call) => _held.Anchor.Memory;

    internal override void Fill(RegionCall call, Request request) => request.Step = new TransactionStep
    {
        Kind = StepKind.Ask,
        Transaction = _held.Transaction,
        Key = _held.Anchor,
    };

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.Write is not { } result)
        {
            return false;
        }

        End(pump, result.Outcome == WriteOutcome.Applied, result);
        return true;
    }

    internal override bool OnError(ClientPump pump, RegionCall call, RegionError error)
    {
        if (error.KindCase is not (RegionError.KindOneofCase.StampTooOld or RegionError.KindOneofCase.Undetermined))
        {
            return false;
        }

        // It has no verdict and will never get one.
        End(pump, committed: false, result: null);
        return true;
    }

    internal override Exception DescribeEnd(string what, Exception? cause) =>
        cause ?? new KvTimeoutException($"the status query for a transaction {what}");

    internal override void DetachCalls() => _call?.Detach();

    private void End(ClientPump pump, bool committed, WriteResult? result)
    {
        KeySpan[] all = [.. _spans, .. result?.Spans ?? []];
        _isSettling = true;
        pump.Start(new SettleOperation(
            pump, _held.Transaction, _held.Anchor, committed, [.. all.Select(static span => (span, (RegionCall?)null))])
        {
            Completed = _ => _ended(),
        });
        pump.Finish(this, error: null);
    }
}
