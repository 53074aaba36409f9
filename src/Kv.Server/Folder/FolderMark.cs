// Owns the mark of a data folder: the file that says a folder is a store's, and in which format. A folder is judged
// before anything is written to it, so that one that is refused stays as it was.
using System.Globalization;
using System.Text;
using Kv.Engine.Files;
using Kv.Os;

namespace Kv.Server.Folder;

/// <summary>What a folder is, as far as its names and its mark tell.</summary>
internal enum FolderKind : byte
{
    /// <summary>Nothing of anybody's lies in it: it may become a store's.</summary>
    Empty = 0,

    /// <summary>A store's, with its mark.</summary>
    Marked = 1,

    /// <summary>A store's by what lies in it, but the mark is gone or cannot be read: it is written anew.</summary>
    Unmarked = 2,
}

internal static class FolderMark
{
    private const string MarkName = "FORMAT";
    private const string MarkText = "KvStore data folder, format ";
    private const int MarkBytesMax = 256;

    /// <summary>
    /// Looks at the folder and changes nothing. <paramref name="format"/> is the mark's, 0 without one. What is foreign
    /// or newer is refused by name.
    /// </summary>
    public static FolderKind Judge(IFileSystem files, string path, out uint format)
    {
        format = 0;
        if (!files.DirectoryExists(path))
        {
            return FolderKind.Empty;
        }

        string[] folders = [.. Directory.EnumerateDirectories(path).Select(static name => Path.GetFileName(name))];
        bool holdsStore = folders.Contains(DataFolder.EngineName) && folders.Contains(DataFolder.LogName);
        string mark = Path.Combine(path, MarkName);
        if (files.FileExists(mark))
        {
            format = Read(files, mark);
            if (format > FolderMeta.FormatVersion)
            {
                throw new StartException(
                    ExitCode.DataFolder,
                    $"{path} has format {format}, this binary supports up to {FolderMeta.FormatVersion}: use a newer "
                        + "version");
            }

            return format > 0 ? FolderKind.Marked
                : holdsStore ? FolderKind.Unmarked
                : throw new StartException(
                    ExitCode.DataFolder, $"{mark} is corrupt, and the store's data is missing: restore the directory, "
                        + "or name an empty directory with --data");
        }

        if (holdsStore)
        {
            return FolderKind.Unmarked;
        }

        string? foreign = files.ListFiles(path)
            .Where(static name => name is not (PosixFileSystem.LockFileName or MarkName + ".new"))
            .Concat(folders.Where(static name => name != DataFolder.EngineName))
            .FirstOrDefault(static name => !CommonFiles.IsSystemEntry(name));
        return foreign is null
            ? FolderKind.Empty
            : throw new StartException(
                ExitCode.DataFolder,
                $"{path} holds {foreign} but no {MarkName}: it is not a KvStore data directory; name an empty one with "
                    + "--data");
    }

    /// <summary>Durable on return.</summary>
    public static void Write(IFileSystem files, string path) => WriteText(
        files, path, MarkName, string.Create(CultureInfo.InvariantCulture, $"{MarkText}{FolderMeta.FormatVersion}\n"));

    /// <summary>Replaces a small file of the folder as a whole, durably.</summary>
    public static void WriteText(IFileSystem files, string path, string name, string text)
    {
        string target = Path.Combine(path, name);
        string fresh = target + ".new";
        if (files.FileExists(fresh))
        {
            files.Delete(fresh);
        }

        using (IFile file = files.Open(fresh, create: true))
        {
            file.WriteAt(0, Encoding.UTF8.GetBytes(text), SyncSites.FolderMark);
            file.SyncData(SyncSites.FolderMark);
        }

        files.Rename(fresh, target);
        files.SyncDirectory(path, SyncSites.FolderMark);
    }

    /// <summary>The format that the mark names; 0 = it cannot be read.</summary>
    private static uint Read(IFileSystem files, string mark)
    {
        using IFile file = files.Open(mark, create: false);
        byte[] bytes = new byte[Math.Min(file.Length, MarkBytesMax)];
        int read = file.ReadAt(0, bytes);
        string text = Encoding.UTF8.GetString(bytes, 0, read).Trim();
        return text.StartsWith(MarkText, StringComparison.Ordinal)
            && uint.TryParse(text[MarkText.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out uint format)
                ? format
                : 0;
    }
}
