namespace Kv.Recovery.Backup.Schedule;

/// <summary>Restic has failed, and has printed why.</summary>
internal sealed class ResticException(int status, string message, Exception? inner = null) : Exception(message, inner)
{
    public const int Crashed = 2;

    /// <summary>It has saved a snapshot without the files that it could not read.</summary>
    public const int Incomplete = 3;

    /// <summary>Another process has locked the repository.</summary>
    public bool IsLocked { get; init; }

    /// <summary>Restic's own exit status.</summary>
    public int Status { get; } = status;
}
