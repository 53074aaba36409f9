using Kv.Base;
using Kv.Os;

namespace Kv.Server.Hosting;

/// <summary>Looks for memory to put on <see cref="HugePages"/> while the process is at work.</summary>
/// <param name="clock">For due times.</param>
/// <param name="work">A number that changes when the process has worked, and stays while it is idle.</param>
/// <param name="gather">False = the kernel has no huge pages to spare.</param>
internal sealed class HugePagePump(TimeProvider clock, Func<int> work, Func<bool> gather) : Pump
{
    public const int IntervalMs = 2_000;

    /// <summary>A kernel without free huge pages moves memory about to find some, each time it is asked.</summary>
    public const int AfterRefusalMs = 60_000;

    /// <summary>Much memory takes long to look through: the pause after a look is so many times as long.</summary>
    public const int PauseTimes = 20;

    private Instant _next = Instant.Now(clock).PlusMs(IntervalMs);
    private int _work = work();

    public override string Name => "pages";

    public override Instant NextDue => _next;

    public static HugePagePump OfProcess(TimeProvider clock) => new(
        clock,
        static () => GC.CollectionCount(0),
        static () => HugePages.Ranges().All(static range => HugePages.Gather(range.Start, range.End)));

    public override bool RunOnce()
    {
        Instant began = Instant.Now(clock);
        if (began < _next)
        {
            return false;
        }

        int before = _work;
        _work = work();
        bool isRefused = _work != before && !gather();
        Instant now = Instant.Now(clock);
        _next = now.PlusMs(
            isRefused ? AfterRefusalMs : Math.Clamp(now.MsSince(began) * PauseTimes, IntervalMs, AfterRefusalMs));
        return false;
    }
}
