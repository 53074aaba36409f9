using Kv.Engine.Log;
using Kv.Testing.Files;

namespace Kv.Engine.Tests.Log;

/// <summary>A log takes disk in proportion to what was written, however often it is opened.</summary>
public sealed class SharedLogGrowthTests
{
    private const int First = 4096;

    private static readonly SharedLogOptions Growing =
        LogTools.Small with { FirstSegmentBytes = First, SegmentBytes = 8 * First };

    private readonly MemoryFileSystem _files = new();

    [Fact]
    public void Segments_DoubleUpToTheFullLength()
    {
        using SharedLog log = LogTools.Open(_files, Growing);
        List<long> sizes = [log.SizeBytes];

        for (ulong index = 1; sizes.Count < 5; index++)
        {
            log.Append(1, LogTools.Entry(index, 1, 500));
            sizes = [.. sizes.Append(log.SizeBytes).Distinct()];
        }

        Assert.Equal([1, 3, 7, 15, 23], sizes.Select(size => size / First));
    }

    [Fact]
    public void ManyOpens_LeaveFewSegments_AndLoseNothingInACrash()
    {
        for (ulong index = 1; index <= 50; index++)
        {
            string before;
            using (SharedLog log = LogTools.Open(_files, Growing))
            {
                log.Append(1, LogTools.Entry(index, 1));
                log.Write(LogTools.Batch(batch => batch.CutPrefix(1, Math.Max(index, 6) - 5, 1)));
                while (log.Purge(long.MaxValue))
                {
                }

                Assert.InRange(log.SizeBytes, First, 4 * First);
                before = LogTools.Describe(log);
            }

            _files.CrashToDurable();
            using SharedLog again = LogTools.Open(_files, Growing);
            Assert.Equal(before, LogTools.Describe(again));
        }
    }
}
