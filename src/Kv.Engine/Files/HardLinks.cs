// Owns the test for hard links. RocksDB's errors cannot replace it: they do not tell a file system without links
// (EPERM on Linux) from one that fails.
using Kv.Os;
using Microsoft.Win32.SafeHandles;

namespace Kv.Engine.Files;

public static class HardLinks
{
    /// <summary>Whether a file in the directory can be linked. Removes its files, also those of a killed run.</summary>
    public static bool WorkIn(string directory)
    {
        FileCalls files = ThisSystem.Files;
        string existing = Path.Combine(directory, "LINK-TEST");
        string created = existing + ".link";
        _ = files.Delete(created);
        SystemError? error = files.Open(existing, OpenMode.OpenOrCreate, out SafeFileHandle file);
        file.Dispose();
        error ??= files.Link(existing, created);
        _ = files.Delete(created);
        _ = files.Delete(existing);
        return error is null;
    }
}
