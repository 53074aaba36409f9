using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Engine.Tests.Log;

namespace Kv.Engine.Tests.Files;

/// <summary>Whatever is done through the view, the disk below stays as it is.</summary>
public sealed class ReadOnlyFileSystemTests : IDisposable
{
    private const string Site = "test.site";

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-view-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void RaftLog_OpenedWrittenPurgedAndReopened_IsAsOnADisk_AndTheDiskIsUntouched()
    {
        string folder = Path.Combine(_folder, "log");
        SharedLogOptions options = LogTools.Small with { LogId = 0 };
        string before;
        using (SharedLog log = SharedLog.Open(new PosixFileSystem(), folder, options))
        {
            for (ulong i = 0; i < 30; i++)
            {
                log.Append(1, LogTools.Entries((i * 8) + 1, (i + 1) * 8, 3, length: 250));
            }

            before = LogTools.Describe(log);
        }

        Dictionary<string, byte[]> disk = ReadAll(folder);
        var view = new ReadOnlyFileSystem();
        string after;
        using (SharedLog log = SharedLog.Open(view, folder, options))
        {
            Assert.Equal(before, LogTools.Describe(log));
            log.Append(1, LogTools.Entries(241, 260, 4));
            log.Write(LogTools.Batch(static batch => batch.CutPrefix(1, 200, 3)));
            while (log.Purge(0))
            {
                // To the end: segments are renamed, used again and deleted.
            }

            after = LogTools.Describe(log);
        }

        using (SharedLog log = SharedLog.Open(view, folder, options))
        {
            Assert.Equal(after, LogTools.Describe(log));
        }

        Assert.NotEqual(before, after);
        Assert.Equal(disk, ReadAll(folder));
    }

    [Fact]
    public void File_WrittenAndCut_ReadsAsWritten()
    {
        string path = Path.Combine(_folder, "f");
        File.WriteAllBytes(path, [1, 2, 3, 4, 5, 6, 7, 8]);
        var view = new ReadOnlyFileSystem();
        using (IFile file = view.Open(path, create: false))
        {
            file.WriteAt(2, [30, 40], Site);
            file.Truncate(3, Site);
            file.Allocate(6, Site);
            file.WriteAt(7, [80], Site);
        }

        using IFile again = view.Open(path, create: false);
        byte[] read = new byte[10];
        Assert.Equal(8, again.ReadAt(0, read));
        Assert.Equal([1, 2, 30, 0, 0, 0, 0, 80], read[..8]);
        Assert.Equal(2, again.ReadAt(6, read));
        Assert.Equal([1, 2, 3, 4, 5, 6, 7, 8], File.ReadAllBytes(path));
    }

    [Fact]
    public void Names_MadeRenamedAndDeleted_ShowHereAlone()
    {
        string a = Path.Combine(_folder, "a");
        string b = Path.Combine(_folder, "b");
        File.WriteAllBytes(a, [1]);
        var view = new ReadOnlyFileSystem();
        view.Rename(a, b);
        view.Open(Path.Combine(_folder, "c"), create: true).Dispose();
        Assert.Equal(["b", "c"], view.ListFiles(_folder));
        Assert.Throws<StorageException>(() => view.Open(a, create: false));
        Assert.Throws<StorageException>(() => view.Open(b, create: true));
        view.Delete(b);
        Assert.False(view.FileExists(b));
        view.CreateDirectory(Path.Combine(_folder, "new"));
        Assert.True(view.DirectoryExists(Path.Combine(_folder, "new")));
        Assert.Empty(view.ListFiles(Path.Combine(_folder, "new")));

        Assert.Equal([a], Directory.GetFileSystemEntries(_folder));
    }

    [Fact]
    public void Lock_IsRefusedWhileAStoreRuns_AndKeepsOneFromStarting()
    {
        var real = new PosixFileSystem();
        var view = new ReadOnlyFileSystem();
        using (real.LockDirectory(_folder))
        {
            StorageException e = Assert.Throws<StorageException>(() => view.LockDirectory(_folder));
            Assert.Equal($"the directory is in use by process {Environment.ProcessId}", e.Error);
        }

        using (view.LockDirectory(_folder))
        {
            view.LockDirectory(_folder).Dispose();
            Assert.Throws<StorageException>(() => real.LockDirectory(_folder));
        }

        real.LockDirectory(_folder).Dispose();
    }

    private static Dictionary<string, byte[]> ReadAll(string folder) =>
        Directory.GetFiles(folder).Order(StringComparer.Ordinal).ToDictionary(
            static path => path, File.ReadAllBytes, StringComparer.Ordinal);
}
