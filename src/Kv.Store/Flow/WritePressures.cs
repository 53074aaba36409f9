using Kv.Engine;
using Kv.Protocol.V1;

namespace Kv.Store.Flow;

/// <summary>An engine's backlog in heartbeats and reports, where no message means no backlog.</summary>
internal static class WritePressures
{
    public static WritePressure? Write(EngineBacklog backlog) => backlog.Pressure == 0
        ? null
        : new WritePressure { PerMille = (uint)backlog.Pressure, Cause = (WritePressureCause)backlog.Cause };

    public static EngineBacklog Read(WritePressure? pressure) => pressure is null
        ? EngineBacklog.None
        : new EngineBacklog((int)Math.Min(pressure.PerMille, EngineBacklog.PressureMax), (BacklogCause)pressure.Cause);
}
