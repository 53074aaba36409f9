namespace Kv.Os;

/// <summary>
/// The clock of all leases: monotonic and counting machine sleep, in nanoseconds. With a clock that stops in sleep, a
/// leader or a lock's holder that has slept would trust a lease that has long expired. Its timers do not count sleep.
/// </summary>
public sealed class BootTimeProvider : TimeProvider
{
    public static readonly TimeProvider Instance = new BootTimeProvider();

    private readonly Machine _machine = ThisSystem.Machine;

    private BootTimeProvider()
    {
    }

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => _machine.Nanoseconds();
}
