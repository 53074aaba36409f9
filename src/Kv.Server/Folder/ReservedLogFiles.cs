// Owns the raft log's way to the reserve: where a new segment finds no space, the reserve goes first. All else is the
// file system's below.
using Kv.Engine.Files;
using Kv.Os;

namespace Kv.Server.Folder;

/// <summary>Files of the raft log, for whose segments the reserve of the folder is there.</summary>
internal sealed class ReservedLogFiles(IFileSystem inner, DiskReserve reserve) : IFileSystem
{
    /// <remarks>A segment's space is allocated once, and then overwritten for as long as it is reused.</remarks>
    public void CreateDirectory(string path)
    {
        inner.CreateDirectory(path);
        ThisSystem.Files.OverwriteInPlace(path);
    }

    public bool FileExists(string path) => inner.FileExists(path);

    public bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public IReadOnlyList<string> ListFiles(string directory) => inner.ListFiles(directory);

    public IFile Open(string path, bool create) => new LogFile(inner.Open(path, create), inner, reserve);

    public void Rename(string from, string to) => inner.Rename(from, to);

    public void Delete(string path) => inner.Delete(path);

    public void SyncDirectory(string path, string site) => inner.SyncDirectory(path, site);

    public IDisposable LockDirectory(string path) => inner.LockDirectory(path);

    public long FreeBytes(string path) => inner.FreeBytes(path);

    private sealed class LogFile(IFile file, IFileSystem files, DiskReserve reserve) : IFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int ReadAt(long offset, Span<byte> destination) => file.ReadAt(offset, destination);

        public void WriteAt(long offset, ReadOnlySpan<byte> data, string site) => file.WriteAt(offset, data, site);

        /// <remarks>Looked for first: after a failed allocation the file would be given up (Sync law).</remarks>
        public void Allocate(long length, string site)
        {
            if (reserve.IsHeld
                && files.FreeBytes(System.IO.Path.GetDirectoryName(Path)!) < 2 * (length - file.Length))
            {
                reserve.GiveBack();
            }

            file.Allocate(length, site);
        }

        public void Truncate(long length, string site) => file.Truncate(length, site);

        public void SyncData(string site) => file.SyncData(site);

        public void Dispose() => file.Dispose();
    }
}
