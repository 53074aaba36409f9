using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Tells stores that a view is still needed, or not any more. Each is told once: who does not hear it lets go of the
/// view by itself.
/// </summary>
internal sealed class TellViewOperation : ClientOperation
{
    private readonly ulong _viewId;
    private readonly IReadOnlyList<ulong> _storeIds;
    private readonly bool _keeps;
    private readonly List<StoreCall> _calls = [];
    private int _unanswered;

    /// <param name="viewId">Which view.</param>
    /// <param name="storeIds">Which stores have a part of it.</param>
    /// <param name="keeps">Whether it is still needed.</param>
    internal TellViewOperation(ulong viewId, IReadOnlyList<ulong> storeIds, bool keeps)
    {
        _viewId = viewId;
        _storeIds = storeIds;
        _keeps = keeps;
    }

    /// <summary>Tells the stores of an open view.</summary>
    public TellViewOperation(IReadOnlyList<ViewPart> parts, bool keeps)
        : this(
            parts.Select(static part => part.ViewId).FirstOrDefault(),
            [.. parts.SelectMany(static part => part.StoreIds).Distinct()],
            keeps)
    {
    }

    internal override bool IsUrgent => true;

    internal override string Kind => _keeps ? "keep_view" : "close_view";

    internal override KvInvalidRequestException? Check(Limits limits) => null;

    internal override void Begin(ClientPump pump)
    {
        _unanswered = 1;
        foreach (StoreLane lane in _storeIds.Select(pump.LaneOf).OfType<StoreLane>())
        {
            _unanswered++;
            var call = new StoreCall(pump, this, lane, Fill, _ => OnAnswered(pump));
            _calls.Add(call);
            pump.DispatchSoon(call);
        }

        OnAnswered(pump);
    }

    internal override Exception DescribeEnd(string what, Exception? cause) =>
        cause ?? new KvTimeoutException($"a notification to the stores of a view {what}");

    internal override void DetachCalls() => _calls.ForEach(static call => call.Detach());

    private void Fill(Request request) => request.View = new ViewStep
    {
        Kind = _keeps ? ViewStepKind.Keep : ViewStepKind.Close,
        ViewId = _viewId,
    };

    private void OnAnswered(ClientPump pump)
    {
        if (--_unanswered == 0)
        {
            pump.Finish(this, error: null);
        }
    }
}
