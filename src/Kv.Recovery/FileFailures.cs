using System.Text.RegularExpressions;
using Kv.Engine.Files;

namespace Kv.Recovery;

/// <summary>Names the true cause of the file errors that the framework reports as something else.</summary>
internal static partial class FileFailures
{
    /// <summary>The cause of a file error that is no IOException; null for any other exception.</summary>
    public static string? Explain(Exception cause) => cause switch
    {
        StorageException { IsDiskFull: true } full =>
            $"{full.Path} cannot be written: the disk is full, or a quota or file size limit is reached ({full.Error})",
        StorageException failed => $"cannot {OperationAt(failed.Site)} {failed.Path}: {failed.Error}",
        ArgumentOutOfRangeException
            when cause.Message.Contains("too large for the file system", StringComparison.Ordinal)
            => "a file cannot be written: File too large (see the file system's limit, and 'ulimit -f')",
        ArgumentException { ParamName: "path" or "sourceFileName" or "destFileName" } => "the name of a file is empty",
        _ => null,
    };

    /// <summary>The framework says that access is denied when a directory is opened as a file.</summary>
    public static string Correct(string message) => Denied().Replace(
        message, static match => match.Groups["path"].Value is var path && IsReadableDirectory(path)
            ? $"{path} is a directory"
            : match.Value);

    /// <summary>Throws if a file is hidden by a permission, where a test for its existence only says no.</summary>
    public static void RequireAccess(string path)
    {
        try
        {
            _ = File.GetAttributes(path);
        }
        catch (Exception absent) when (absent is FileNotFoundException or DirectoryNotFoundException)
        {
            // The caller says what is missing.
        }
    }

    private static string OperationAt(string site) => site switch
    {
        SyncSites.FileCreate => "create the file",
        SyncSites.FileOpen => "open",
        SyncSites.FileRead => "read",
        SyncSites.FileRename => "rename",
        SyncSites.FileDelete => "delete",
        SyncSites.FolderList => "list",
        SyncSites.FolderCreate => "create a directory at",
        SyncSites.FolderLock => "lock",
        _ when site.EndsWith(".sync", StringComparison.Ordinal) => "sync",
        _ => "write",
    };

    private static bool IsReadableDirectory(string path)
    {
        try
        {
            _ = Directory.EnumerateFileSystemEntries(path).Any();
            return true;
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [GeneratedRegex(@"Access to the path '(?<path>.+?)' is denied\.?", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex Denied();
}
