using Kv.Base;

namespace Kv.Store.Sizes;

/// <summary>A share of one thread's time. It begins full.</summary>
/// <param name="percent">Of the time that passes.</param>
/// <param name="savedMsMax">Time that is not used is saved up to this much.</param>
internal sealed class TimeBudget(int percent, long savedMsMax)
{
    private const long NsPerMs = 1_000_000;

    /// <summary>When it will be full again.</summary>
    private Instant _fullAt = new(long.MinValue);

    public bool HasTime(Instant now) => _fullAt < now.PlusMs(savedMsMax * 100 / percent);

    /// <summary>A pause of the process is no work, so one slice costs a second at most.</summary>
    public void Spend(Instant began, Instant ended) => _fullAt = Instant.Later(_fullAt, began)
        .PlusNs(Math.Min(ended.Nanoseconds - began.Nanoseconds, 1_000 * NsPerMs) * 100 / percent);
}
