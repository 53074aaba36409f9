using Kv.Base;

namespace Kv.Os;

/// <summary>Rules for files that one system needs, and that are the same on all of them.</summary>
public static class CommonFiles
{
    /// <summary>Opens a file without keeping its writer from writing, replacing or deleting it on Windows.</summary>
    public static FileStream OpenRead(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>
    /// The full path without the prefix for long paths of Windows. After that prefix, the slashes with which RocksDB
    /// joins names would be no separators.
    /// </summary>
    public static string FullPath(string path) => Path.GetFullPath(path) switch
    {
        ['\\', '\\', '?', '\\', 'U', 'N', 'C', '\\', .. var share] => @"\\" + share,
        ['\\', '\\', '?', '\\', _, ':', ..] and var onDrive => onDrive[4..],
        var full => full,
    };

    /// <summary>Reads a small text file with <see cref="OpenRead"/>.</summary>
    public static string ReadText(string path)
    {
        using var reader = new StreamReader(OpenRead(path));
        return reader.ReadToEnd();
    }

    /// <summary>Reads a file that a user has saved, with <see cref="StrictText.Read"/>.</summary>
    public static string ReadStrictText(string path, int bytesMax)
    {
        using FileStream file = OpenRead(path);
        return StrictText.Read(file, bytesMax);
    }

    /// <summary>
    /// Whether a file system, a file manager or a user of git puts this name into a directory, which then still counts
    /// as empty. The directory may have been copied from another system.
    /// </summary>
    public static bool IsSystemEntry(string name) =>
        name is "lost+found" or ".DS_Store" or ".fseventsd" or ".Spotlight-V100" or ".Trashes"
            or "desktop.ini" or "Thumbs.db" or "System Volume Information" or "$RECYCLE.BIN"
            or ".gitkeep" or ".keep" or ".gitignore";
}
