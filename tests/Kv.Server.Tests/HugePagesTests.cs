using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Os;
using Kv.Server.Hosting;

namespace Kv.Server.Tests;

[NeedsLinux("huge pages")]
public sealed partial class HugePagesTests
{
    [Fact]
    public void Ranges_AreWholeHugePagesOfOwnWritableMemory()
    {
        string[] maps =
        [
            "00100000-00700000 rw-p 00000000 00:00 0                          [heap]",
            "01000000-01400000 rw-p 00000000 00:00 0 ",
            "02001000-02201000 rw-p 00000000 00:00 0 ",
            "03000000-03400000 ---p 00000000 00:00 0 ",
            "04000000-04400000 rw-p 00000000 fe:00 1234                       /usr/lib/a library.so",
            "05000000-05400000 rw-s 00000000 00:01 7                          /memfd:code (deleted)",
            "06000000-06400000 rw-p 00000000 00:00 0                          [stack]",
            "",
        ];

        Assert.Equal([(0x200000u, 0x600000u), (0x1000000u, 0x1400000u)], HugePages.RangesOf(maps));
    }

    [Fact]
    public unsafe void Gather_MovesWhatIsInUse_ChangesNoByte_AndLeavesSparseMemoryAlone()
    {
        const int ReadWrite = 3;
        const int PrivateAnonymous = 0x22;
        const int Length = 7 * HugePages.Bytes;
        Assert.SkipUnless(HugePages.AreOffered(), "the kernel offers no huge pages: it needs Linux 6.1 and madvise");
        string mode = File.ReadAllText("/sys/kernel/mm/transparent_hugepage/enabled");
        Assert.SkipWhen(mode.Contains("[always]", StringComparison.Ordinal), "the kernel takes huge pages by itself");

        // What lies around the four pages cannot be used, so they are a line of their own in the process's maps.
        nuint mapped = Map(0, Length, protection: 0, PrivateAnonymous, file: -1, offset: 0);
        try
        {
            nuint start = ((mapped / HugePages.Bytes) + 1) * HugePages.Bytes;
            nuint end = start + (4 * HugePages.Bytes);
            Assert.Equal(0, Protect(start, end - start, ReadWrite));
            var memory = new Span<byte>((void*)start, (int)(end - start));
            byte[] expected = new byte[memory.Length];
            int[] eighthsUsed = [8, 6, 0, 7];
            for (int page = 0; page < eighthsUsed.Length; page++)
            {
                Span<byte> used = expected.AsSpan(page * HugePages.Bytes, eighthsUsed[page] * HugePages.Bytes / 8);
                new DeterministicRandom((ulong)page + 1).Fill(used);
                used.CopyTo(memory[(page * HugePages.Bytes)..]);
            }

            Assert.Contains((start, end), HugePages.Ranges());

            // The kernel passes over pages that it is busy with; the pump comes again too.
            for (int looks = 0; looks < 100 && Kibibytes(start, "AnonHugePages") < 4096; looks++)
            {
                Assert.SkipUnless(HugePages.Gather(start, end), "the kernel has no huge page to spare");
            }

            Assert.Equal(4096, Kibibytes(start, "AnonHugePages"));
            Assert.Equal(4096 + 1536, Kibibytes(start, "Anonymous"));
            Assert.True(memory.SequenceEqual(expected));
        }
        finally
        {
            Assert.Equal(0, Unmap(mapped, Length));
        }
    }

    [Theory]
    [InlineData(false, true, 0, 0, HugePagePump.IntervalMs)]
    [InlineData(true, true, 1, 1, HugePagePump.IntervalMs)]
    [InlineData(true, true, 500, 1, 500 * HugePagePump.PauseTimes)]
    [InlineData(true, false, 1, 1, HugePagePump.AfterRefusalMs)]
    public void Pump_LooksOnlyAfterWork_AndPausesLongerWhenThatIsDear(
        bool works, bool isGranted, int takesMs, int expectedLooks, int expectedPauseMs)
    {
        var clock = new MovedClock();
        int work = 0;
        int looks = 0;
        var pump = new HugePagePump(clock, () => work, () =>
        {
            looks++;
            clock.Ms += takesMs;
            return isGranted;
        });
        work += works ? 1 : 0;
        pump.RunOnce();
        Assert.Equal(0, looks);

        clock.Ms += HugePagePump.IntervalMs;
        pump.RunOnce();

        Assert.Equal(expectedLooks, looks);
        Assert.Equal(expectedPauseMs, pump.NextDue.MsSince(Instant.Now(clock)));
    }

    private static int Kibibytes(nuint start, string field) => int.Parse(
        File.ReadLines("/proc/self/smaps").SkipWhile(line => !line.StartsWith($"{start:x}-", StringComparison.Ordinal))
            .First(line => line.StartsWith(field + ":", StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)[1],
        CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "mmap")]
    private static partial nuint Map(nuint start, nuint length, int protection, int flags, int file, long offset);

    [LibraryImport("libc", EntryPoint = "mprotect")]
    private static partial int Protect(nuint start, nuint length, int protection);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(nuint start, nuint length);

    private sealed class MovedClock : TimeProvider
    {
        public long Ms { get; set; } = 1;

        public override long TimestampFrequency => 1_000;

        public override long GetTimestamp() => Ms;
    }
}
