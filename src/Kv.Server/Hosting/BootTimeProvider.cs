using Kv.Os;

namespace Kv.Server.Hosting;

/// <summary>
/// The clock of the Lease law: monotonic and counting machine sleep, in nanoseconds. With a clock that stops in
/// sleep, a leader that has slept would trust a lease that has long expired.
/// </summary>
internal sealed class BootTimeProvider : TimeProvider
{
    public static readonly TimeProvider Instance = new BootTimeProvider();

    private readonly Machine _machine = ThisSystem.Machine;

    private BootTimeProvider()
    {
    }

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => _machine.Nanoseconds();
}
