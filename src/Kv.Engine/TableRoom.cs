using Kv.Engine.Files;

namespace Kv.Engine;

/// <summary>Room for the copy of a table that an engine takes over.</summary>
internal static class TableRoom
{
    /// <summary>Before anything is written: what cannot be ended would only take the last room from others.</summary>
    /// <exception cref="EngineFullException">The folder has less free space than that.</exception>
    public static void Require(IFileSystem files, string folder, string path, long bytes)
    {
        long free = files.FreeBytes(folder);
        if (free < bytes)
        {
            throw new EngineFullException($"table ingest failed: {path} has {bytes} bytes, and {free} are free");
        }
    }
}
