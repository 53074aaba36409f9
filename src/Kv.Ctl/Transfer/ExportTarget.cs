using Kv.Os;

namespace Kv.Ctl.Transfer;

/// <summary>
/// The file of an export that cannot be resumed. It gets its name only when it is whole, so that a failure leaves no
/// file that looks complete, and keeps the earlier export.
/// </summary>
internal sealed class ExportTarget : IAsyncDisposable
{
    private readonly string _path;

    /// <summary>Null = it is written in place, or has its name.</summary>
    private string? _partialPath;

    private ExportTarget(string path, string? partialPath, FileStream file) =>
        (_path, _partialPath, File) = (path, partialPath, file);

    public FileStream File { get; }

    /// <param name="path">The file's name.</param>
    /// <param name="overwrite">Whether it may hold data.</param>
    /// <param name="isResumable">Whether a part of it is of use, so that it is written in place.</param>
    public static ExportTarget Create(string path, bool overwrite, bool isResumable)
    {
        // Devices and pipes have no length. Those, and links, must stay what they are.
        var found = new FileInfo(path);
        bool isLink = found.LinkTarget is not null;
        bool exists = isLink || found.Exists;
        bool holdsData = (isLink ? found.ResolveLinkTarget(returnFinalTarget: true) : found)
            is FileInfo { Exists: true, Length: > 0 };
        bool isReplaced = exists ? overwrite && holdsData && !isLink : !Directory.Exists(path);
        if (!isReplaced || isResumable)
        {
            return new ExportTarget(path, null, ExportFile.Create(path, overwrite || (exists && !holdsData)));
        }

        string partial = $"{path}.{Environment.ProcessId}.partial";
        FileStream file = ExportFile.Create(partial, overwrite: true);
        if (exists)
        {
            ThisSystem.Files.NarrowModeTo(partial, path);
        }

        return new ExportTarget(path, partial, file);
    }

    public async Task CompleteAsync()
    {
        if (_partialPath is not null)
        {
            File.Flush(flushToDisk: true);
            await File.DisposeAsync();
            ThisSystem.Files.Replace(_partialPath, _path);
            _partialPath = null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await File.DisposeAsync();
        }
        finally
        {
            if (_partialPath is not null)
            {
                System.IO.File.Delete(_partialPath);
            }
        }
    }
}
