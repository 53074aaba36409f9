namespace Kv.Embedded;

/// <summary>Keeps a store's files out of the git repository of the project that they are in.</summary>
internal static class GitIgnore
{
    /// <summary>Ignores all that the directory holds, unless it has rules of its own.</summary>
    public static void AddTo(string folder)
    {
        string path = Path.Combine(folder, ".gitignore");
        if (!File.Exists(path))
        {
            File.WriteAllText(path, "*\n!.gitkeep\n");
        }
    }
}
