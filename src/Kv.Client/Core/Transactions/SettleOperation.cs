// Owns the end of one transaction in all regions that may hold keys of it, after its caller was answered (Verdict law).
// The verdict is forgotten only when every part of every span has answered, also where regions were split meanwhile.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Applies what a transaction holds, or lets go of it.</summary>
internal sealed class SettleOperation : RegionOperation
{
    private readonly TransactionId _transaction;
    private readonly ByteString _anchor;
    private readonly bool _committed;
    private readonly List<KeySpan> _spans = [];
    private readonly List<RegionCall> _calls = [];
    private int _unsettled;
    private RegionCall? _forget;

    /// <param name="pump">The client's.</param>
    /// <param name="transaction">Which one.</param>
    /// <param name="anchor">The key whose region has the verdict.</param>
    /// <param name="committed">What that is.</param>
    /// <param name="spans">
    /// Where keys are held. With the call that was to hold them, which is then known to have come to nothing.
    /// </param>
    public SettleOperation(
        ClientPump pump, TransactionId transaction, ByteString anchor, bool committed,
        IReadOnlyList<(KeySpan Span, RegionCall? Hold)> spans)
    {
        _transaction = transaction;
        _anchor = anchor;
        _committed = committed;
        foreach ((KeySpan span, RegionCall? hold) in spans)
        {
            RegionCall call = AddCall(pump, span);
            if (!committed && hold is not null)
            {
                call.InheritFrom(hold);
            }
        }
    }

    /// <summary>Learns the revision of each span.</summary>
    public CommitReceipt? Receipt
    {
        get;
        init
        {
            field = value;
            value?.BeginResolving();
        }
    }

    internal override bool IsUrgent => true;

    internal override string Kind => "settle";

    internal override bool IsWrite => true;

    internal override KvInvalidRequestException? Check(Limits limits) => null;

    internal override void Begin(ClientPump pump) => _calls.ForEach(pump.DispatchSoon);

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region)
    {
        if (call == _forget || region.End.IsEmpty)
        {
            return;
        }

        KeySpan span = _spans[call.First];
        if (span.EndKey.Span.SequenceCompareTo(region.End.Span) > 0)
        {
            ByteString cut = ByteString.CopyFrom(region.End.Span);
            RegionCall rest = AddCall(pump, new KeySpan { StartKey = cut, EndKey = span.EndKey });
            _spans[call.First] = new KeySpan { StartKey = span.StartKey, EndKey = cut };
            rest.InheritFrom(call);
            pump.DispatchSoon(rest);
        }
    }

    internal override void Fill(RegionCall call, Request request)
    {
        var step = new TransactionStep { Transaction = _transaction, Key = call.Key, Committed = _committed };
        step.Kind = call == _forget ? StepKind.Forget : StepKind.Settle;
        if (call.IsIdentified)
        {
            step.Identity = call.Identify();
            step.Spans.Add(_spans[call.First]);
        }

        request.Step = step;
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.Write is null)
        {
            return false;
        }

        call.Settle(BatchPartOutcome.Applied, revision: 0, error: null);
        if (call == _forget)
        {
            pump.Finish(this, error: null);
            return true;
        }

        Receipt?.OnResolved(_spans[call.First], response.Write.Revision);
        if (--_unsettled == 0)
        {
            Receipt?.EndResolving();
            AfterAll(pump);
        }

        return true;
    }

    internal override Exception DescribeEnd(string what, Exception? cause) =>
        cause ?? new KvTimeoutException($"the resolution of a transaction {what}");

    internal override void DetachCalls()
    {
        _calls.ForEach(static call => call.Detach());
        _forget?.Detach();
        Receipt?.EndResolving();
    }

    internal override bool Wants(Call call) => base.Wants(call) && !((RegionCall)call).IsSettled;

    private void AfterAll(ClientPump pump)
    {
        if (!_committed)
        {
            pump.Finish(this, error: null);
            return;
        }

        Invariant.Require(_calls.TrueForAll(static call => call.IsSettled));
        _forget = new RegionCall(pump, this, _anchor.Length) { Key = _anchor };
        pump.DispatchSoon(_forget);
    }

    private RegionCall AddCall(ClientPump pump, KeySpan span)
    {
        var call = new RegionCall(pump, this, span.StartKey.Length) { First = _spans.Count, Key = span.StartKey };
        _calls.Add(call);
        _spans.Add(span);
        _unsettled++;
        return call;
    }
}
