// Owns what has to hold for a directory before RocksDB opens it.
using Kv.Os;

namespace Kv.Engine.RocksDb;

internal static class DirectoryChecks
{
    // Beside the tables made of the log: manifest, options, a new log's head.
    private const long OpenBytesMin = 2 << 20;

    /// <summary>
    /// Opening writes the log's rows into tables. Running out of space in that would leave the disk full and nothing
    /// opened, so the room is looked for first.
    /// </summary>
    public static void RequireRoom(string folder)
    {
        long free;
        long needed = OpenBytesMin;
        try
        {
            free = ThisSystem.Machine.SpaceOf(folder).FreeBytes;
            needed += new DirectoryInfo(folder).EnumerateFiles("*.log").Sum(static file => file.Length);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new EngineException($"cannot read engine directory {folder}: {e.Message}", e);
        }

        if (free < needed)
        {
            throw new EngineException(
                $"engine directory {folder} has no space left: {free} bytes are free, and opening it may take "
                    + $"{needed}; free disk space");
        }
    }

    public static void PrepareFolder(string folder, bool createIfMissing)
    {
        if (File.Exists(Path.Combine(folder, "CURRENT")))
        {
            return;
        }

        // RocksDB writes CURRENT last when it makes a database, and logs and tables only after that. A folder that has
        // them and no CURRENT has lost it; making a new database there would bury what is left.
        string? remains = Directory.Exists(folder)
            ? Directory.EnumerateFiles(folder).FirstOrDefault(f => Path.GetExtension(f) is ".sst" or ".log" or ".blob")
            : null;
        if (remains is not null)
        {
            throw new EngineException(
                $"engine directory {folder} is corrupt: it holds {Path.GetFileName(remains)} but no CURRENT file");
        }

        if (!createIfMissing)
        {
            throw new EngineException($"engine directory {folder} holds no engine, and creating one was not asked for");
        }

        try
        {
            Directory.CreateDirectory(folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new EngineException($"cannot create engine directory {folder}: {e.Message}", e);
        }
    }
}
