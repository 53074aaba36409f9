using Kv.Base;

namespace Kv.Store.Sizes;

/// <summary>A share of one thread's time. It begins full.</summary>
/// <param name="percent">Of the time that passes.</param>
/// <param name="savedMsMax">Time that is not used is saved up to this much.</param>
internal sealed class TimeBudget(int percent, long savedMsMax)
{
    /// <summary>When it will be full again.</summary>
    private Instant _fullAt = new(long.MinValue);

    public bool HasTime(Instant now) => _fullAt < now.PlusMs(savedMsMax * 100 / percent);

    public void Spend(Instant began, long nanoseconds) =>
        _fullAt = Instant.Later(_fullAt, began).PlusNs(nanoseconds * 100 / percent);
}
