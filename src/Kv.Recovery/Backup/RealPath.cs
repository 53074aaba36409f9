using Kv.Os;

namespace Kv.Recovery.Backup;

/// <summary>A path without symbolic links, so that <c>..</c> means the same however the directory was named.</summary>
internal static class RealPath
{
    /// <summary>The end of the path need not exist.</summary>
    public static string Of(string path)
    {
        string full = Path.TrimEndingDirectorySeparator(CommonFiles.FullPath(path));
        if (Path.GetDirectoryName(full) is not { } parent)
        {
            return full;
        }

        var directory = new DirectoryInfo(Path.Combine(Of(parent), Path.GetFileName(full)));
        return directory.LinkTarget is null
            ? directory.FullName
            : Of(directory.ResolveLinkTarget(returnFinalTarget: true)!.FullName);
    }
}
