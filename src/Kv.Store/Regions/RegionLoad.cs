// Owns what a region is asked for: counts that every thread adds to, reads and writes apart, and samples of its
// keys, from which the raft loop chooses where to split a region that is asked for too much. A key is sampled as often
// as it counts in the rates, by requests and by bytes. No lock: a sample that is lost or seen twice does no harm.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Regions;

internal sealed class RegionLoad
{
    private const int SampleEvery = 32;
    private const int SamplesMax = 128;

    /// <summary>So many bytes cost about as much as a small request.</summary>
    private const int BytesPerRequest = 16 * 1024;

    /// <summary>With fewer samples a split would be a guess.</summary>
    private const int SamplesMin = 32;

    /// <summary>Of ten samples at most so many may be left on one side of a split.</summary>
    private const int TenthsMax = 8;

    /// <summary>Of ten of the newer samples, at least so many have to lie on each side of a split.</summary>
    private const int NewerTenthsMin = 1;

    /// <summary>
    /// A request that a split cuts goes to both regions, and a transaction then costs about four times as much. So a
    /// split may cut only one request in so many.
    /// </summary>
    private const int RequestsPerCutMin = 4;

    private LoadSample?[]? _samples;
    private long _sampleCount;
    private long _reads;
    private long _readBytes;
    private long _writes;
    private long _writtenBytes;

    /// <summary>What was counted when the rates were taken last; the raft loop's own.</summary>
    private (long Reads, long Writes, Instant At) _taken;

    /// <summary>
    /// Over the time between the last two calls of <see cref="TakeRates"/>; every 16 KiB sent to a reader count as one
    /// more.
    /// </summary>
    public ulong ReadsPerSecond { get; private set; }

    /// <summary>The same of writes; every 16 KiB written count as one more.</summary>
    public ulong WritesPerSecond { get; private set; }

    public ulong RequestsPerSecond => ReadsPerSecond + WritesPerSecond;

    /// <summary>A read of the internal key, the first one when it has many.</summary>
    public void NoteRead(ReadOnlySpan<byte> key) =>
        MaybeSample(key, Interlocked.Increment(ref _reads) + Volatile.Read(ref _writes));

    /// <summary>A write of the internal key, the first one when it has many.</summary>
    public void NoteWrite(ReadOnlySpan<byte> key) =>
        MaybeSample(key, Interlocked.Increment(ref _writes) + Volatile.Read(ref _reads));

    /// <summary>A page of a scan, for which the internal key stands.</summary>
    public void NoteScan(ReadOnlySpan<byte> key, IEnumerable<ReadOnlyMemory<byte>> userKeys)
    {
        if (IsSampled(Interlocked.Increment(ref _reads) + Volatile.Read(ref _writes)))
        {
            Keep(LoadSample.Spanning(key.ToArray(), userKeys), times: 1);
        }
    }

    /// <summary>A write that commits or prepares its mutations together.</summary>
    public void NoteTransaction(byte[] key, IEnumerable<Mutation> mutations)
    {
        if (IsSampled(Interlocked.Increment(ref _writes) + Volatile.Read(ref _reads)))
        {
            IEnumerable<ReadOnlyMemory<byte>> keys =
                mutations.SelectMany(static one => new[] { one.Key.Memory, one.EndKey.Memory });
            Keep(LoadSample.Spanning(key, keys), times: 1);
        }
    }

    /// <summary>Bytes that were sent to a reader of the internal key.</summary>
    public void NoteReadBytes(ReadOnlySpan<byte> key, long bytes) =>
        SampleBytes(key, bytes, Interlocked.Add(ref _readBytes, bytes));

    /// <summary>Bytes that were written under the internal key.</summary>
    public void NoteWrittenBytes(ReadOnlySpan<byte> key, long bytes) =>
        SampleBytes(key, bytes, Interlocked.Add(ref _writtenBytes, bytes));

    /// <summary>In the raft loop only.</summary>
    public void TakeRates(Instant now)
    {
        long reads = Volatile.Read(ref _reads) + (Volatile.Read(ref _readBytes) / BytesPerRequest);
        long writes = Volatile.Read(ref _writes) + (Volatile.Read(ref _writtenBytes) / BytesPerRequest);
        double seconds = now.MsSince(_taken.At) / 1_000.0;
        if (seconds > 0)
        {
            ReadsPerSecond = (ulong)((reads - _taken.Reads) / seconds);
            WritesPerSecond = (ulong)((writes - _taken.Writes) / seconds);
            _taken = (reads, writes, now);
        }
    }

    /// <summary>The internal keys of the region that were asked for most lately, the busiest first.</summary>
    /// <returns>Each with how many of the samples were for it, and how many samples there are.</returns>
    public (IReadOnlyList<(byte[] Key, int Samples)> Keys, int Samples) HotKeys(RegionDescriptor region)
    {
        byte[][] keys = [.. SamplesIn(region).Select(static sample => sample.Key)];
        return (
            [
                .. keys.GroupBy(Convert.ToHexString)
                    .Select(static group => (Key: group.First(), Samples: group.Count()))
                    .OrderByDescending(static one => one.Samples).ThenBy(static one => one.Key, KeyOrder.Instance),
            ],
            keys.Length);
    }

    /// <summary>The key that halves what the region was asked for lately, or else why no split would do that.</summary>
    public (byte[]? Key, string WhyNone) FindSplitKey(RegionDescriptor region)
    {
        LoadSample[] samples = SamplesIn(region);
        byte[][] keys = [.. samples.Select(static sample => sample.Key)];
        if (FindMiddle([.. keys.Order(KeyOrder.Instance)], region) is not { } middle)
        {
            return (null, $"the requests of region {region.Id} go to too few keys for a split");
        }

        // A key that the load has passed would leave all of it on one side.
        byte[][] newer = keys[(keys.Length / 2)..];
        int before = newer.Count(key => key.AsSpan().SequenceCompareTo(middle) < 0);
        if (Math.Min(before, newer.Length - before) * 10 < newer.Length * NewerTenthsMin)
        {
            string order = before * 2 < newer.Length ? "ascending" : "descending";
            return (null, $"the requests of region {region.Id} go to {order} keys, so no split would spread them");
        }

        return samples.Count(sample => sample.IsCutBy(middle)) * RequestsPerCutMin > samples.Length
            ? (null, $"the scans or transactions of region {region.Id} span its busy keys, so a split would slow them")
            : (ShortestBound(middle, samples, region), "");
    }

    /// <summary>Every user can see a bound. This one divides the samples as the key does.</summary>
    private static byte[] ShortestBound(byte[] key, LoadSample[] samples, RegionDescriptor region)
    {
        byte[]? below = samples.SelectMany(static sample => new[] { sample.Key, sample.First, sample.Last })
            .Append(region.Start).Where(other => other.AsSpan().SequenceCompareTo(key) < 0).Max(KeyOrder.Instance);
        return KeyOrder.Separator(below, key);
    }

    /// <summary>Null = nearly all samples are of one key, or there are too few.</summary>
    private static byte[]? FindMiddle(byte[][] keys, RegionDescriptor region)
    {
        if (keys.Length < SamplesMin)
        {
            return null;
        }

        // The first of equal keys: all of them lie behind the split.
        int place = Array.FindIndex(keys, key => key.AsSpan().SequenceEqual(keys[keys.Length / 2]));
        if (place * 10 < keys.Length * (10 - TenthsMax))
        {
            place = Array.FindIndex(keys, key => key.AsSpan().SequenceCompareTo(keys[place]) > 0);
        }

        return place > 0 && place * 10 <= keys.Length * TenthsMax
            && keys[place].AsSpan().SequenceCompareTo(region.Start) > 0
                ? keys[place]
                : null;
    }

    /// <summary>The oldest first.</summary>
    private LoadSample[] SamplesIn(RegionDescriptor region)
    {
        LoadSample?[] samples = _samples ?? [];
        int oldest = (int)(Volatile.Read(ref _sampleCount) % SamplesMax);
        IEnumerable<LoadSample?> byAge = samples.Skip(oldest).Concat(samples.Take(oldest));
        return [.. byAge.OfType<LoadSample>().Where(sample => region.Contains(sample.Key))];
    }

    /// <summary>The first request is too, so that the keys of a newly used region are known at once.</summary>
    private static bool IsSampled(long number) => number % SampleEvery == 1;

    private void MaybeSample(ReadOnlySpan<byte> key, long number)
    {
        if (IsSampled(number))
        {
            Keep(LoadSample.OfKey(key.ToArray()), times: 1);
        }
    }

    private void SampleBytes(ReadOnlySpan<byte> key, long bytes, long total)
    {
        const long BytesPerSample = SampleEvery * BytesPerRequest;
        long times = (total / BytesPerSample) - ((total - bytes) / BytesPerSample);
        if (times > 0)
        {
            Keep(LoadSample.OfKey(key.ToArray()), (int)Math.Min(times, SamplesMax));
        }
    }

    private void Keep(LoadSample sample, int times)
    {
        LoadSample?[] samples = _samples ??= new LoadSample?[SamplesMax];
        long end = Interlocked.Add(ref _sampleCount, times);
        for (long number = end - times; number < end; number++)
        {
            Volatile.Write(ref samples[(int)(number % SamplesMax)], sample);
        }
    }
}
