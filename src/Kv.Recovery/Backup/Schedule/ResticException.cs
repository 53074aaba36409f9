namespace Kv.Ctl.Backup.Schedule;

/// <summary>Restic has failed, and has printed why.</summary>
internal sealed class ResticException(int status, string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Restic's own exit status.</summary>
    public int Status { get; } = status;
}
