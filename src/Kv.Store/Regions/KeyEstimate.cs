// Owns the estimate of how many keys a region has. A region with tables of its own has their counts. Otherwise some
// stretches of rows tell how many bytes a key takes, with old versions and compression. The region is never walked.
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Regions;

internal static class KeyEstimate
{
    /// <summary>As many bytes lie between any two: rows weigh what they take.</summary>
    private const int StretchCount = 8;

    private const int StretchRowsMax = 2_048;
    private const long StretchBytesMax = 256 * 1024;

    /// <summary>Up to this a region is counted: that costs less than to look for the stretches.</summary>
    private const int CountedRowsMax = 32_768;
    private const long CountedBytesMax = 4 * 1024 * 1024;

    /// <summary>Of a smaller region, much may be in memory and in no table.</summary>
    private const ulong TabledBytesMin = 32 * 1024 * 1024;

    /// <summary>
    /// Keys of a region that takes about so many bytes; exact when it is small.
    /// </summary>
    public static ulong Of(IEngine engine, RegionDescriptor region, ulong bytes)
    {
        if (bytes > TabledBytesMin && engine.EstimateKeys(region.Start, region.End) is { } tabled)
        {
            return tabled;
        }

        using IEngineIterator rows = engine.WalkKeys(region.Start, region.End);
        rows.SeekToFirst();
        ulong least = Walk(rows, CountedRowsMax, CountedBytesMax);
        if (!rows.Valid)
        {
            return least;
        }

        double keysPerByte = 0;
        int stretches = 0;
        foreach (byte[] from in SplitKeyFinder.Bisect(engine, region, StretchCount))
        {
            rows.Seek(from);
            ulong keys = Walk(rows, StretchRowsMax, StretchBytesMax);
            ulong taken = engine.EstimateBytes(ColumnFamily.Data, from, rows.Valid ? rows.Key : region.End);
            if (taken > 0)
            {
                keysPerByte += (double)keys / taken;
                stretches++;
            }
        }

        return stretches == 0 ? least : Math.Max(least, (ulong)(bytes * (keysPerByte / stretches)));
    }

    private static ulong Walk(IEngineIterator rows, ulong rowsMax, long bytesMax)
    {
        ulong keys = 0;
        long bytes = 0;
        for (; rows.Valid && keys < rowsMax && bytes < bytesMax; rows.Next())
        {
            keys++;
            bytes += rows.Key.Length + rows.Value.Length;
        }

        return keys;
    }
}
