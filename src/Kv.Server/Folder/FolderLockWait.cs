using Kv.Engine.Files;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Folder;

/// <summary>Waits for the store of an application that has just been killed, which still stops by itself.</summary>
internal static class FolderLockWait
{
    private const int WaitSeconds = 30;
    private const int IntervalMs = 20;

    /// <summary>
    /// Returns when the directory is free or the time is over; opening it then reports any error. False = the store
    /// was stopped meanwhile.
    /// </summary>
    public static async Task<bool> WaitAsync(IFileSystem files, string path, ILogger log, CancellationToken stop)
    {
        long end = Environment.TickCount64 + (WaitSeconds * 1_000);
        for (int attempt = 0; Environment.TickCount64 < end && WhyLocked(files, path) is { } why; attempt++)
        {
            if (attempt == 0)
            {
                log.LogInformation("waiting up to {Seconds} s for {Directory}: {Why}", WaitSeconds, path, why);
            }

            await Task.Delay(IntervalMs, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
            {
                return false;
            }
        }

        return true;
    }

    private static string? WhyLocked(IFileSystem files, string path)
    {
        try
        {
            // Locking creates the file, which must not appear in a directory that is no store's.
            if (files.FileExists(Path.Combine(path, PosixFileSystem.LockFileName)))
            {
                files.LockDirectory(path).Dispose();
            }

            return null;
        }
        catch (StorageException e)
        {
            return e.Error.StartsWith(PosixFileSystem.InUse, StringComparison.Ordinal) ? e.Error : null;
        }
    }
}
