using System.Globalization;
using Kv.Os;
using Kv.Recovery.Text;
using Microsoft.Win32.SafeHandles;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>
/// The hidden files by which the runs of a schedule tell each other what is due, and how many backups to keep.
/// </summary>
internal sealed class ScheduleState(string folder)
{
    private const string LockName = ".lock";
    private const string NextPointName = ".next-point";
    private const string KeepName = ".keep";
    private const string FullIsDueName = ".full-is-due";
    private const string BucketPruneIsDueName = ".prune-is-due";

    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(200);

    /// <summary>No restore point is taken before this Unix time; null = the schedule has taken none.</summary>
    public long? NextPoint
    {
        get => ReadNumber(NextPointName);
        set => Write(NextPointName, $"{value}\n");
    }

    /// <summary>The number of backups or days that the schedule keeps.</summary>
    public int? Keep
    {
        get => ReadNumber(KeepName) is >= 1 and <= int.MaxValue and { } keep ? (int)keep : null;
        set => Write(KeepName, $"{value}\n");
    }

    /// <summary>The last differential has failed, so its base may be corrupt.</summary>
    public bool IsFullDue
    {
        get => File.Exists(Path.Combine(folder, FullIsDueName));
        set => SetFlag(FullIsDueName, value);
    }

    /// <summary>The bucket has not given back the space of forgotten snapshots since the last full backup.</summary>
    public bool IsBucketPruneDue
    {
        get => File.Exists(Path.Combine(folder, BucketPruneIsDueName));
        set => SetFlag(BucketPruneIsDueName, value);
    }

    /// <summary>Among the timer's restore points, a manual run must not remove all but the newest few.</summary>
    public RetentionPolicy PolicyFor(IEnumerable<StoredPoint> points, int keep)
    {
        bool hasDifferentials = points.Any(static point => PointName.IsDifferential(point.Name));
        return new RetentionPolicy(keep, HasPoints: NextPoint is not null || hasDifferentials);
    }

    /// <summary>Waits until no other run works in the directory, which would remove this one's backup.</summary>
    public async Task<IDisposable> LockAsync(
        TextWriter messages, TimeProvider clock, CancellationToken cancellationToken)
    {
        for (int attempt = 0; ; attempt++)
        {
            // Any other error is that of a network share without locks, which still takes backups.
            SafeFileHandle file = OpenLock();
            if (ThisSystem.Files.TryLock(file, isExclusive: true) is not { Name: SystemError.WouldBlock })
            {
                return new HeldLock(file);
            }

            file.Dispose();
            if (attempt == 0)
            {
                await messages.WriteLineAsync(MessageText.OneLine($"waiting for another run in {folder}"));
            }

            await Task.Delay(LockRetry, clock, cancellationToken);
        }
    }

    /// <summary>NFS locks only a file that is open for writing. One that root has created is read-only.</summary>
    private SafeFileHandle OpenLock()
    {
        string path = Path.Combine(folder, LockName);
        if (ThisSystem.Files.Open(path, OpenMode.OpenOrCreate, out SafeFileHandle file) is not { } error)
        {
            ReplacedFile.LetAllRead(path);
            return file;
        }

        if (error.Name is not ("EACCES" or "EPERM"))
        {
            throw RecoveryException.Failure($"cannot lock {folder}: {error}");
        }

        return ThisSystem.Files.Open(path, OpenMode.Read, out file) is null
            ? file
            : throw RecoveryException.Failure($"cannot lock {folder}: {error}. Run as the directory's owner");
    }

    private long? ReadNumber(string name)
    {
        string path = Path.Combine(folder, name);
        string text = File.Exists(path) ? File.ReadAllText(path) : "";
        return long.TryParse(text, CultureInfo.InvariantCulture, out long number) ? number : null;
    }

    private void SetFlag(string name, bool isSet)
    {
        File.Delete(Path.Combine(folder, name));
        if (isSet)
        {
            Write(name, "");
        }
    }

    private void Write(string name, string text) => ReplacedFile.Write(Path.Combine(folder, name), text);

    private sealed class HeldLock(SafeFileHandle file) : IDisposable
    {
        public void Dispose()
        {
            ThisSystem.Files.Unlock(file);
            file.Dispose();
        }
    }
}
