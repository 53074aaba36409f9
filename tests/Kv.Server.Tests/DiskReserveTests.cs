using Kv.Engine.Files;
using Kv.Server.Folder;

namespace Kv.Server.Tests;

/// <summary>The reserve of a data folder: when it is there, when it goes, and when it comes back.</summary>
public sealed class DiskReserveTests : IDisposable
{
    private const long Mebi = 1L << 20;
    private const long Bytes = 4 * Mebi;
    private const long Tight = 16 * Mebi;

    private readonly TestFolder _folder = new();
    private long _free = 100 * Mebi;

    private string Path => _folder["RESERVE"];

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Reserve_IsMadeWithRoom_GoesWithTheLastSpace_AndComesBack()
    {
        DiskReserve reserve = New();
        Assert.Equal(Bytes, reserve.MissingBytes);
        reserve.RunOnce();
        Assert.Equal(Bytes, new FileInfo(Path).Length);
        Assert.Equal(0, reserve.MissingBytes);

        _free = Tight / 2;
        reserve.RunOnce();
        Assert.True(File.Exists(Path));
        _free = (Tight / 4) - 1;
        reserve.RunOnce();
        Assert.False(File.Exists(Path));
        Assert.Equal(Bytes, reserve.MissingBytes);

        _free = Tight + Bytes;
        reserve.RunOnce();
        Assert.False(File.Exists(Path));
        _free = Tight + (2 * Bytes);
        reserve.RunOnce();
        Assert.True(File.Exists(Path));
    }

    [Fact]
    public void FullStoreThatStarts_GetsTheReserveBeforeAnythingElse()
    {
        New().RunOnce();
        _free = Tight - 1;
        DiskReserve next = New();
        next.GiveBackIfTight();
        Assert.False(File.Exists(Path));

        _free = 100 * Mebi;
        next.RunOnce();
        next = New();
        next.GiveBackIfTight();
        Assert.True(File.Exists(Path));
    }

    [Fact]
    public void Reserve_GrowsWithTheStore_AndItsFullLengthAlwaysCountsAsTaken()
    {
        var reserve = new DiskReserve(_folder["."], 4 * Bytes, Tight, () => _free, TimeProvider.System);
        Directory.CreateDirectory(_folder["log"]);
        foreach ((long used, long held) in new[] { (1L, 4L), (9, 12), (2, 12), (100, 16) })
        {
            using FileStream file = File.Create(_folder["log/segment"]);
            file.SetLength(used * Mebi);
            reserve.RunOnce();

            Assert.Equal((held * Mebi, (16 - held) * Mebi), (new FileInfo(Path).Length, reserve.MissingBytes));
        }
    }

    [Fact]
    public void Reserve_HasRandomBytes_AndReplacesOneWithoutAny()
    {
        using (FileStream hollow = File.Create(Path))
        {
            hollow.SetLength(Bytes);
        }

        DiskReserve reserve = New();
        reserve.GiveBackIfTight();
        reserve.RunOnce();

        Assert.Equal(Bytes / 4_096, File.ReadAllBytes(Path).Chunk(4_096).DistinctBy(Convert.ToHexString).Count());
    }

    /// <summary>A failed allocation would be the end of the log's file (Sync law).</summary>
    [Fact]
    public void SegmentWithoutSpace_TakesTheReserveFirst()
    {
        DiskReserve reserve = New();
        reserve.RunOnce();
        var files = new ReservedLogFiles(new PosixFileSystem(), reserve);
        using IFile small = files.Open(_folder["small"], create: true);
        small.Allocate(Mebi, SyncSites.LogSegmentAllocate);
        Assert.True(File.Exists(Path));

        using IFile large = files.Open(_folder["large"], create: true);
        long more = (new DriveInfo(_folder["."]).AvailableFreeSpace / 2) + Mebi;
        Assert.Throws<StorageException>(() => large.Allocate(more * 1_000, SyncSites.LogSegmentAllocate));
        Assert.False(File.Exists(Path));
    }

    private DiskReserve New() => new(_folder["."], Bytes, Tight, () => _free, TimeProvider.System);
}
