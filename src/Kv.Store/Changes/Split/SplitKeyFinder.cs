// Owns the choice of keys that cut a region into even parts. A small region is walked; a large one never is: the
// engine's size estimates are bisected.
using System.Buffers.Binary;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Changes;

internal static class SplitKeyFinder
{
    /// <summary>
    /// Up to so many bytes a region is walked: what the engine has in memory only, which may be as much, it can hardly
    /// estimate.
    /// </summary>
    private const long WalkBytesMax = 24 * 1024 * 1024;

    /// <summary>Of the keys that were walked. Even, so that every second of them can go.</summary>
    private const int KeysKeptMax = 8_192;

    /// <summary>Each halves what is left or finds a longer common start of its keys.</summary>
    private const int StepsMax = 64;

    /// <summary>Parts need not be more even than this share of the region.</summary>
    private const int Evenness = 64;

    /// <summary>
    /// At most <paramref name="count"/> rising bounds, each between two keys of the region. Every user can see them, so
    /// each is as short as it can be.
    /// </summary>
    public static IReadOnlyList<byte[]> Find(IEngine engine, RegionDescriptor region, int count)
    {
        List<byte[]> keys = Walk(engine, region, count) ?? Bisect(engine, region, count);
        using IEngineIterator rows = engine.WalkKeys(region.Start, region.End);
        byte[] low = region.Start;
        for (int i = 0; i < keys.Count; i++)
        {
            byte[] key = keys[i];
            rows.SeekForPrev(key);
            if (rows.Valid && rows.Key.SequenceEqual(key))
            {
                rows.Prev();
            }

            // The key before it may have been deleted meanwhile.
            keys[i] = KeyOrder.Separator(rows.Valid && rows.Key.SequenceCompareTo(low) > 0 ? rows.Key : low, key);
            low = key;
        }

        return keys;
    }

    /// <summary>Rising keys of the region, none of them its first, without walking it.</summary>
    internal static List<byte[]> Bisect(IEngine engine, RegionDescriptor region, int count)
    {
        var chosen = new List<byte[]>(count);
        using IEngineIterator rows = engine.WalkKeys(region.Start, region.End);
        rows.SeekToLast();
        if (!rows.Valid)
        {
            return chosen;
        }

        byte[] last = rows.Key.ToArray();
        rows.SeekToFirst();
        byte[] low = rows.Key.ToArray();
        ulong total = engine.EstimateBytes(ColumnFamily.Data, region.Start, region.End);
        for (int part = 1; part <= count; part++)
        {
            ulong target = total / (ulong)(count + 1) * (ulong)part;
            if (FindAt(engine, rows, region.Start, low, last, target, total / Evenness) is not { } key)
            {
                break;
            }

            chosen.Add(key);
            low = key;
        }

        return chosen;
    }

    /// <summary>Null when the region is too large for it.</summary>
    private static List<byte[]>? Walk(IEngine engine, RegionDescriptor region, int count)
    {
        // All keys of a small region; of a larger one every second, fourth, and so on.
        var keys = new List<(byte[] Key, long Before)>();
        long spacing = 1;
        long at = 0;
        long bytes = 0;
        using IEngineIterator rows = engine.Iterate(ColumnFamily.Data, region.Start, region.End);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            if (bytes > WalkBytesMax)
            {
                return null;
            }

            if (at++ % spacing == 0)
            {
                if (keys.Count == KeysKeptMax)
                {
                    keys = [.. keys.Where(static (_, i) => i % 2 == 0)];
                    spacing *= 2;
                }

                keys.Add((rows.Key.ToArray(), bytes));
            }

            bytes += rows.Key.Length + rows.Value.Length;
        }

        var chosen = new List<byte[]>(count);
        int next = 1;
        for (int part = 1; part <= count; part++)
        {
            long target = bytes * part / (count + 1);

            // Enough keys must be left for the parts behind it.
            int last = keys.Count - (count - part) - 1;
            while (next < last && keys[next].Before < target)
            {
                next++;
            }

            if (next >= keys.Count)
            {
                break;
            }

            chosen.Add(keys[next++].Key);
        }

        return chosen;
    }

    /// <summary>
    /// A key behind <paramref name="low"/> with about so many bytes of the region before it; null = there is none.
    /// </summary>
    private static byte[]? FindAt(
        IEngine engine, IEngineIterator rows, byte[] start, byte[] low, byte[] last, ulong target, ulong tolerance)
    {
        // Both are keys of the region, so that what all keys begin with costs no steps.
        byte[] from = low;
        byte[] to = last;
        byte[]? best = null;
        ulong bestOff = ulong.MaxValue;
        for (int step = 0; step < StepsMax && from.AsSpan().SequenceCompareTo(to) < 0; step++)
        {
            rows.Seek(Between(from, to));
            if (!rows.Valid || rows.Key.SequenceCompareTo(from) <= 0)
            {
                rows.Seek(to);
            }

            byte[] key = rows.Key.ToArray();
            ulong before = engine.EstimateBytes(ColumnFamily.Data, start, key);
            ulong off = before > target ? before - target : target - before;
            if (off < bestOff)
            {
                best = key;
                bestOff = off;
            }

            if (off <= tolerance)
            {
                break;
            }

            if (before < target)
            {
                from = key;
                continue;
            }

            rows.Prev();
            if (!rows.Valid)
            {
                break;
            }

            to = rows.Key.ToArray();
        }

        return best;
    }

    /// <summary>
    /// About half way between two keys, behind the first and not behind the second, as numbers of 16 digits behind what
    /// they share. Keys that differ in zeros at the end only have nothing between them: then it is the first.
    /// </summary>
    internal static ReadOnlySpan<byte> Between(ReadOnlySpan<byte> low, ReadOnlySpan<byte> high)
    {
        int shared = low.CommonPrefixLength(high);
        UInt128 from = DigitsOf(low[shared..]);
        UInt128 apart = DigitsOf(high[shared..]) - from;
        byte[] key = new byte[shared + 16];
        low[..shared].CopyTo(key);
        BinaryPrimitives.WriteUInt128BigEndian(key.AsSpan(shared), from + (apart / 2) + (apart & 1));
        return key.AsSpan().TrimEnd((byte)0);
    }

    private static UInt128 DigitsOf(ReadOnlySpan<byte> key)
    {
        Span<byte> digits = stackalloc byte[16];
        digits.Clear();
        key[..Math.Min(key.Length, 16)].CopyTo(digits);
        return BinaryPrimitives.ReadUInt128BigEndian(digits);
    }
}
