using Kv.Base;
using Kv.Engine;

namespace Kv.Simulation.Operators;

/// <param name="Key">Internal, and written only once.</param>
/// <param name="Region">The key's region. These worlds neither split nor merge.</param>
/// <param name="By">The process that has acknowledged it.</param>
/// <param name="At">When it did so.</param>
internal sealed record AcknowledgedWrite(byte[] Key, RegionId Region, SimServer By, Instant At)
{
    public bool IsOn(SimServer server) => server.Engine.Get(ColumnFamily.Data, Key) is not null;
}
