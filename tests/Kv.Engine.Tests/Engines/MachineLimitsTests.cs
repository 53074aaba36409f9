using Kv.Engine.RocksDb;
using Kv.Os;

namespace Kv.Engine.Tests.Engines;

public sealed class MachineLimitsTests
{
    private const long Gibibyte = 1L << 30;

    [Theory]
    [InlineData(1L << 28, 64L << 20)]
    [InlineData(8 * Gibibyte, Gibibyte)]
    [InlineData(1024 * Gibibyte, 8 * Gibibyte)]
    [InlineData(long.MaxValue, 8 * Gibibyte)]
    public void BlockCacheBytesFor_Memory_IsAnEighthWithinBounds(long memory, long expected) =>
        Assert.Equal(expected, MachineLimits.BlockCacheBytesFor(memory));

    [Theory]
    [InlineData(100, 64)]
    [InlineData(512, 128)]
    [InlineData(1024, 256)]
    [InlineData(19_999, 512)]
    [InlineData(20_000, 2500)]
    [InlineData(1_048_576, 8192)]
    [InlineData(int.MaxValue, 8192)]
    public void OpenTablesFor_Handles_LeavesTheRestToOthers(long handles, int expected) =>
        Assert.Equal(expected, MachineLimits.OpenTablesFor(handles));

    [Fact]
    public void ReadMemory_NoGroupLimits_IsTheMachines() =>
        Assert.Equal(4 * Gibibyte, Read(
            ("/proc/self/cgroup", "0::/a/b\n"), ("/sys/fs/cgroup/a/b/memory.max", "max\n")));

    [Fact]
    public void ReadMemory_GroupOfVersion2_TheLeastAboveItCounts() =>
        Assert.Equal(Gibibyte, Read(
            ("/proc/self/cgroup", "0::/a/b\n"),
            ("/sys/fs/cgroup/a/b/memory.max", $"{2 * Gibibyte}\n"),
            ("/sys/fs/cgroup/a/memory.max", $"{Gibibyte}\n")));

    [Fact]
    public void ReadMemory_ThrottledBelowItsMaximum_IsWhereThrottlingBegins() =>
        Assert.Equal(Gibibyte, Read(
            ("/proc/self/cgroup", "0::/a/b\n"),
            ("/sys/fs/cgroup/a/b/memory.max", $"{2 * Gibibyte}\n"),
            ("/sys/fs/cgroup/a/memory.high", $"{Gibibyte}\n")));

    [Fact]
    public void ReadMemory_ContainerOfVersion2_TheRootIsTheContainer() =>
        Assert.Equal(Gibibyte, Read(
            ("/proc/self/cgroup", "0::/\n"), ("/sys/fs/cgroup/memory.max", $"{Gibibyte}\n")));

    [Fact]
    public void ReadMemory_ContainerOfVersion1_PathOfTheHostIsNotThere() =>
        Assert.Equal(Gibibyte, Read(
            ("/proc/self/cgroup", "5:cpu,cpuacct:/docker/x\n4:hugetlb,memory:/docker/x\n0::/\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", $"{Gibibyte}\n")));

    [Fact]
    public void ReadMemory_Version1WithoutLimit_IsTheMachines() =>
        Assert.Equal(4 * Gibibyte, Read(
            ("/proc/self/cgroup", "4:memory:/\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n")));

    [Fact]
    public void ReadMemory_NothingToRead_IsNoLimit() =>
        Assert.Equal(long.MaxValue, LinuxMachine.ReadMemory(static _ => null));

    [Fact]
    public void Defaults_ThisMachine_AreWithinTheirBounds()
    {
        Assert.InRange(MachineLimits.BlockCacheBytes, 64L << 20, 8 * Gibibyte);
        Assert.InRange(MachineLimits.OpenTables, 64, 8192);
    }

    private static long Read(params (string Path, string Text)[] files)
    {
        var all = files.ToDictionary(static file => file.Path, static file => file.Text);
        all["/proc/meminfo"] = "MemTotal:        4194304 kB\nMemFree:          100 kB\n";
        return LinuxMachine.ReadMemory(all.GetValueOrDefault);
    }
}
