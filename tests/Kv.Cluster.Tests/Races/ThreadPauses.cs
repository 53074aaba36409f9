using System.IO.MemoryMappedFiles;
using Kv.Cluster.Tests.Faults;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Races;

/// <summary>Builds <c>pauses.c</c>, preloads it into stores, and steers it through a shared file.</summary>
internal sealed class ThreadPauses : IDisposable
{
    private const int SeedOffset = 0;
    private const int PlacesOffset = 8;
    private const int CountsOffset = 16;

    private readonly TemporaryFolder _directory = new();
    private readonly MemoryMappedViewAccessor _shared;

    public ThreadPauses(ulong seed)
    {
        using var file = MemoryMappedFile.CreateFromFile(
            _directory["shared"], FileMode.CreateNew, mapName: null, Environment.SystemPageSize);
        _shared = file.CreateViewAccessor();
        _shared.Write(SeedOffset, seed);
    }

    /// <summary>Takes effect when the stores start. No thread is paused before <see cref="PauseAt"/>.</summary>
    public async Task PreloadAsync(IEnumerable<LocalStoreProcess> stores)
    {
        OptionalTool.Require((await ShortProgram.RunAsync("gcc", "-v")).ExitCode == 0, "gcc is not installed");
        string source = Path.Combine(Programs.RepositoryRoot, "tests/Kv.Cluster.Tests/Races/pauses.c");
        (int exitCode, string errors) =
            await ShortProgram.RunAsync("gcc", "-O2", "-shared", "-fPIC", "-o", _directory["pauses.so"], source);
        Assert.True(exitCode == 0, errors);
        foreach (LocalStoreProcess store in stores)
        {
            store.Variables["LD_PRELOAD"] = _directory["pauses.so"];
            store.Variables["KV_TEST_PAUSE_FILE"] = _directory["shared"];
        }
    }

    public void PauseAt(IEnumerable<PausePlace> places) =>
        _shared.Write(PlacesOffset, places.Aggregate(0L, static (mask, place) => mask | (1L << (int)place)));

    public long CountAt(PausePlace place) => _shared.ReadInt64(CountsOffset + (sizeof(long) * (int)place));

    public override string ToString() =>
        string.Join(", ", Enum.GetValues<PausePlace>().Select(place => $"{CountAt(place)} at {place}"));

    public void Dispose()
    {
        _shared.Dispose();
        _directory.Dispose();
    }
}
