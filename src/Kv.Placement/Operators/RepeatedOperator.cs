using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Driver;

namespace Kv.Placement.Operators;

/// <summary>
/// An operator that repeats its orders until their effect is reported: an order may be lost, or refused for now.
/// </summary>
/// <typeparam name="TOrder">What distinguishes one order from another: its store and epoch.</typeparam>
internal abstract class RepeatedOperator<TOrder>(Leadership lead, RegionId region, Why why, int timeoutMs)
    : Operator(lead, region, why, timeoutMs)
    where TOrder : struct, IEquatable<TOrder>
{
    private Instant _orderAgain;
    private int _refusalCount;

    /// <summary>The last order.</summary>
    protected TOrder Ordered { get; private set; }

    /// <summary>
    /// Whether to send the order now. True for one that differs from the last; the same one is repeated after a pause.
    /// </summary>
    protected bool TryOrder(TOrder wanted)
    {
        if (!wanted.Equals(Ordered))
        {
            _refusalCount = 0;
            LastRefusal = null;
        }
        else if (Lead.Now < _orderAgain)
        {
            return false;
        }

        Ordered = wanted;
        _orderAgain = Lead.Now.PlusMs(Lead.Options.StepRetryMs);
        return true;
    }

    /// <summary>
    /// Notes a refusal: the order is repeated after growing pauses. False = it was refused too often in a row.
    /// </summary>
    protected bool TakeRefusal(StoreId store, string reason)
    {
        _refusalCount++;
        LastRefusal = $"store {store} rejected: {reason}";
        _orderAgain = Lead.Now.PlusMs(
            Math.Min((long)Lead.Options.StepRefusedRetryMs * _refusalCount, Lead.Options.StepRetryMs));
        return _refusalCount < Lead.Options.StepRefusalsMax;
    }
}
