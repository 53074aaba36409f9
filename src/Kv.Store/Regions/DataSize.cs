using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Regions;

internal static class DataSize
{
    /// <summary>
    /// The size of a range as the engine estimates it, or what was known before where its index is damaged: that the
    /// table is damaged the raft loop hears from the engine.
    /// </summary>
    public static long Estimate(IEngine engine, ReadOnlySpan<byte> start, ReadOnlySpan<byte> endOrEmpty, long before)
    {
        try
        {
            return (long)engine.EstimateBytes(ColumnFamily.Data, start, endOrEmpty);
        }
        catch (EngineDamagedException)
        {
            return before;
        }
    }

    /// <summary>Whether the region's rows have fewer bytes, without overwritten values.</summary>
    public static bool IsBelow(IEngine engine, RegionDescriptor region, long bytes)
    {
        using IEngineIterator rows = engine.Walk(ColumnFamily.Data, region.Start, region.End);
        for (rows.SeekToFirst(); rows.Valid && bytes > 0; rows.Next())
        {
            bytes -= rows.Key.Length + rows.Value.Length;
        }

        return bytes > 0;
    }
}
