using Kv.Engine.Files;
using Kv.Os;
using static Kv.Server.SelfTest.SelfTestException;

namespace Kv.Server.SelfTest;

/// <summary>Every operation of <see cref="IFileSystem"/>, in the ways that the raft log uses it.</summary>
internal sealed class FileChecks(IFileSystem files, string folder)
{
    private const string Site = "self-test";
    private const int BlockBytes = 4096;
    private const int FileBytes = 1 << 20;
    private const int SyncCount = 50;

    private static readonly byte[] Block = [.. Enumerable.Range(0, BlockBytes).Select(static i => (byte)(i | 1))];

    public string CheckContent()
    {
        using IFile file = files.Open(Path.Combine(folder, "content"), create: true);
        file.Allocate(FileBytes, Site);
        ThrowUnless(file.Length == FileBytes, "an allocated file has another length");
        file.WriteAt(BlockBytes, Block, Site);
        file.SyncData(Site);

        using IFile reader = files.Open(file.Path, create: false);
        ThrowUnless(
            Read(reader, BlockBytes).SequenceEqual(Block), "a second handle reads other bytes than were written");
        ThrowUnless(Read(reader, 0).SequenceEqual(new byte[BlockBytes]), "allocated space does not read as zeros");
        file.Truncate(BlockBytes + 1, Site);
        ThrowUnless(Read(reader, BlockBytes).Length == 1, "a truncated file has another length");
        return "create, allocate, write, sync, read and truncate";
    }

    public string CheckNames()
    {
        string first = Path.Combine(folder, "first");
        string second = Path.Combine(folder, "zweite Größe 数据");
        files.Open(second, create: true).Dispose();
        ThrowUnless(Refusal(() => files.Open(second, create: true)) is not null, "an existing file was created again");
        using (IFile file = files.Open(first, create: true))
        {
            file.WriteAt(0, Block, Site);
            files.Rename(first, second);
            files.SyncDirectory(folder, Site);
            ThrowUnless(!files.FileExists(first), "a renamed file still has its old name");
            files.Delete(second);
            ThrowUnless(Read(file, 0).SequenceEqual(Block), "an open file cannot be read after its deletion");
        }

        ThrowUnless(!files.FileExists(second), "a deleted file still exists");
        return "rename and delete an open file, and sync the directory";
    }

    public string TimeSyncs()
    {
        TimeProvider clock = BootTimeProvider.Instance;
        using IFile file = files.Open(Path.Combine(folder, "syncs"), create: true);
        file.Allocate(FileBytes, Site);
        var times = new List<double>();
        for (int i = 0; i < SyncCount; i++)
        {
            long start = clock.GetTimestamp();
            file.WriteAt(i * BlockBytes, Block, Site);
            file.SyncData(Site);
            times.Add(clock.GetElapsedTime(start).TotalMilliseconds);
        }

        times.Sort();
        return FormattableString.Invariant(
            $"{SyncCount} synced writes of 4 KiB: median {times[SyncCount / 2]:0.00} ms, longest {times[^1]:0.00} ms");
    }

    public string CheckLock()
    {
        using (files.LockDirectory(folder))
        {
            RequireLockedBy(files, folder, Environment.ProcessId);
        }

        files.LockDirectory(folder).Dispose();
        return "a second lock is refused until the first is released";
    }

    public static void RequireLockedBy(IFileSystem files, string folder, int processId)
    {
        string refusal = Refusal(() => files.LockDirectory(folder)) ?? "two stores could use one directory";
        ThrowUnless(refusal == FormattableString.Invariant($"{PosixFileSystem.InUse} {processId}"), refusal);
    }

    private static string? Refusal(Func<IDisposable> open)
    {
        try
        {
            open().Dispose();
            return null;
        }
        catch (StorageException e)
        {
            return e.Error;
        }
    }

    private static byte[] Read(IFile file, long offset)
    {
        byte[] bytes = new byte[BlockBytes];
        return bytes[..file.ReadAt(offset, bytes)];
    }
}
