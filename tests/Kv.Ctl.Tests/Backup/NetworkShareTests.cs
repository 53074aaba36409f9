using Kv.Engine.Files;
using Kv.Recovery;
using Kv.Recovery.Backup;

namespace Kv.Ctl.Tests.Backup;

public sealed class NetworkShareTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-share-").FullName;
    private readonly SampleBackup _sample = new(seed: 1, rowCount: 10);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("EINVAL")]
    [InlineData("EOPNOTSUPP")]
    [InlineData("ENOLCK")]
    public void Share_ThatCannotSyncOrLockADirectory_TakesABackup(string error)
    {
        _sample.Write(new BackupFileSystem(new Share(error)), $"{_folder}/a/b");

        _sample.IsIn(new ReadOnlyFileSystem(), $"{_folder}/a/b");
    }

    [Fact]
    public void Share_ThatFails_IsNamedWithTheOperation()
    {
        StorageException failure =
            Assert.Throws<StorageException>(() => _sample.Write(new BackupFileSystem(new Share("EIO")), _folder));

        Assert.Equal($"cannot create a directory at {_folder}: EIO", CtlFailures.Explain(failure).Message);
        Assert.Equal(
            "cannot sync b: EIO", FileFailures.Explain(new StorageException("b", SyncSites.BackupSync, "EIO")));
    }

    private sealed class Share(string error) : IFileSystem
    {
        private readonly PosixFileSystem _files = new();

        public void CreateDirectory(string path)
        {
            bool isNew = !Directory.Exists(path);
            Directory.CreateDirectory(path);
            if (isNew || error == "EIO")
            {
                SyncDirectory(path, SyncSites.FolderCreate);
            }
        }

        public void SyncDirectory(string path, string site) => throw new StorageException(path, site, error);

        public IDisposable LockDirectory(string path) => throw new StorageException(path, SyncSites.FolderLock, error);

        public bool FileExists(string path) => _files.FileExists(path);

        public bool DirectoryExists(string path) => _files.DirectoryExists(path);

        public IReadOnlyList<string> ListFiles(string directory) => _files.ListFiles(directory);

        public IFile Open(string path, bool create) => _files.Open(path, create);

        public void Rename(string from, string to) => _files.Rename(from, to);

        public void Delete(string path) => _files.Delete(path);

        public long FreeBytes(string path) => _files.FreeBytes(path);
    }
}
