using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class RocksDbLibraryTests
{
    [Fact]
    public void Find_NothingLoads_SaysWhyAndWhatToDoInOneLine()
    {
        EngineException e = Assert.Throws<EngineException>(
            () => RocksDbLibrary.Find(null, ["/no/such/librocksdb.so", "/nor/such/librocksdb.so"]));
        string reason = OperatingSystem.IsLinux() ? ": cannot open" : "";
        Assert.Contains("/no/such/librocksdb.so" + reason, e.Message, StringComparison.Ordinal);
        Assert.Contains("reinstall KvStore", e.Message, StringComparison.Ordinal);
        Assert.Contains(RocksDbLibrary.OverrideVariable, e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', e.Message);
    }

    [Fact]
    public void Find_NoFileBesideTheProgram_NamesTheFolder()
    {
        EngineException e = Assert.Throws<EngineException>(() => RocksDbLibrary.Find(null, []));
        Assert.Contains($"it is not in {AppContext.BaseDirectory}", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Find_OverrideDoesNotLoad_NamesItAndTriesNothingElse()
    {
        OptionalTool.Require(RocksDbLibrary.TryLoad(out string? reason), reason);
        EngineException e = Assert.Throws<EngineException>(
            () => RocksDbLibrary.Find("/no/such/librocksdb.so", [RocksDbLibrary.LoadedName!]));
        Assert.Contains("KV_ROCKSDB_LIBRARY=/no/such/librocksdb.so", e.Message, StringComparison.Ordinal);
        Assert.Contains("correct the variable, or unset it", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Find_LibraryWithoutTheFunctions_IsTooOldByName()
    {
        Assert.SkipWhen(!OperatingSystem.IsLinux(), "libc.so.6 stands for a library without the functions");
        EngineException e = Assert.Throws<EngineException>(() => RocksDbLibrary.Find(null, ["libc.so.6"]));
        Assert.Contains("libc.so.6 is too old, it has no rocksdb_", e.Message, StringComparison.Ordinal);
    }

    /// <summary>Nothing has to be installed beside the program, and what is installed there is not taken.</summary>
    [Fact]
    public void TryLoad_Unset_TakesTheLibraryThatLiesBesideTheProgramAndNoOther()
    {
        Assert.SkipWhen(
            Environment.GetEnvironmentVariable(RocksDbLibrary.OverrideVariable) is not null, "another is asked for");
        Assert.True(RocksDbLibrary.TryLoad(out string? reason), reason);
        Assert.StartsWith(AppContext.BaseDirectory, RocksDbLibrary.LoadedName, StringComparison.Ordinal);
        Assert.SkipWhen(!OperatingSystem.IsLinux(), "only Linux tells what a process has loaded");
        string[] loaded = [.. File.ReadLines("/proc/self/maps")
            .Where(static line => line.Contains("librocksdb", StringComparison.Ordinal))
            .Select(static line => line[line.IndexOf('/', StringComparison.Ordinal)..])
            .Distinct()];
        Assert.Equal([RocksDbLibrary.LoadedName!], loaded);
    }
}
