using Kv.Os;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>Writes a small file that holds no secret, so that a reader never sees a part of it.</summary>
internal static class ReplacedFile
{
    public static void Write(string path, string text)
    {
        string next = path + ".next";
        File.WriteAllText(next, text);
        LetAllRead(next);
        ThisSystem.Files.Replace(next, path);
    }

    /// <summary>Another user's process reads it, whatever this one's umask is.</summary>
    public static void LetAllRead(string path)
    {
        try
        {
            ThisSystem.Files.LetAllRead(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file is another user's, or a network share sets the modes of its files by itself.
        }
    }
}
