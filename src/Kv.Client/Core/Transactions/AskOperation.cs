using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Ends a transaction that others wait for: asks the region of its anchor what became of it, which makes that certain,
/// and then settles what it holds (Verdict law). A staged one is concluded by what its probes find (Stage law).
/// </summary>
internal sealed class AskOperation : RegionOperation
{
    private readonly KeyHeld _held;
    private readonly IReadOnlyList<KeySpan> _spans;
    private readonly Action? _ended;
    private readonly List<RegionCall> _probes = [];
    private RegionCall? _call;
    private IReadOnlyList<StagedHold> _staged = [];

    // Null = the call is an Ask.
    private bool? _conclusion;
    private bool _isSettling;

    /// <param name="held">The hold that was met.</param>
    /// <param name="spans">Where keys of it are held, beside those that the verdict names.</param>
    /// <param name="ended">Called once, when the transaction holds nothing any more, or when that was given up.</param>
    public AskOperation(KeyHeld held, IReadOnlyList<KeySpan> spans, Action? ended = null)
    {
        _held = held;
        _spans = spans;
        _ended = ended;
        Completed = _ =>
        {
            if (!_isSettling)
            {
                ended?.Invoke();
            }
        };
    }

    /// <summary>How the owner of a parallel commit concludes it, without probes; null = it is asked for.</summary>
    public bool? Wanted { get; init; }

    /// <summary>The request that the outcome waits for; null = none. Any thread may read it.</summary>
    public RegionCall? Awaited { get; private set; }

    internal override bool IsUrgent => true;

    internal override string Kind => "ask";

    internal override bool IsWrite => false;

    internal override KvInvalidRequestException? Check(Limits limits) => null;

    internal override void Begin(ClientPump pump) => Send(pump, conclusion: Wanted);

    internal override void Fill(RegionCall call, Request request)
    {
        var step = new TransactionStep { Transaction = _held.Transaction, Key = call.Key };
        if (call == _call)
        {
            step.Kind = _conclusion is null ? StepKind.Ask : StepKind.Conclude;
            step.Committed = _conclusion == true;
        }
        else
        {
            StagedHold hold = _staged[call.First];
            step.Kind = StepKind.Probe;
            step.Identity = new() { Session = _held.Transaction.Session, Sequence = hold.Sequence, Stamp = hold.Stamp };
        }

        request.Step = step;
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.Write is not { } result)
        {
            return false;
        }

        _probes.Remove(call);
        Awaited = call == _call ? null : _probes.FirstOrDefault();
        bool isApplied = result.Outcome == WriteOutcome.Applied;
        if (call == _call)
        {
            End(pump, isApplied, result);
        }
        else if (!isApplied || _probes.Count == 0)
        {
            Send(pump, conclusion: isApplied);
        }

        return true;
    }

    internal override bool OnError(ClientPump pump, RegionCall call, RegionError error)
    {
        if (call == _call && _conclusion is null && error.ServerIsBusy is { Staged.Count: > 0 } busy)
        {
            Probe(pump, busy.Staged);
            return true;
        }

        if (call != _call || error is { StampTooOld: null, Undetermined: null })
        {
            return false;
        }

        // It has no verdict and will never get one.
        End(pump, committed: false, result: null);
        return true;
    }

    internal override Exception DescribeEnd(string what, Exception? cause) =>
        cause ?? new KvTimeoutException($"the status query for a transaction {what}");

    internal override void DetachCalls()
    {
        _call?.Detach();
        _probes.ForEach(static probe => probe.Detach());
    }

    internal override bool Wants(Call call) => base.Wants(call) && (_call is null || call == _call);

    private void Send(ClientPump pump, bool? conclusion)
    {
        _conclusion = conclusion;
        Awaited = _call = new RegionCall(pump, this, _held.Anchor.Length) { Key = _held.Anchor };
        pump.DispatchSoon(_call);
    }

    private void Probe(ClientPump pump, IReadOnlyList<StagedHold> staged)
    {
        _call = null;
        _staged = staged;
        for (int i = 0; i < staged.Count; i++)
        {
            ByteString key = staged[i].StartKey;
            _probes.Add(new RegionCall(pump, this, key.Length) { Key = key, First = i });
        }

        Awaited = _probes[0];
        _probes.ForEach(pump.DispatchSoon);
    }

    private void End(ClientPump pump, bool committed, WriteResult? result)
    {
        KeySpan[] all = [.. _spans, .. result?.Spans ?? []];
        _isSettling = all.Length > 0;
        if (_isSettling)
        {
            pump.Start(new SettleOperation(
                pump, _held.Transaction, _held.Anchor, committed,
                [.. all.Select(static span => (span, (RegionCall?)null))])
            {
                Completed = _ => _ended?.Invoke(),
                Span = Span,
                IsDelayed = IsDelayed,
            });
        }

        pump.Finish(this, error: null);
    }
}
