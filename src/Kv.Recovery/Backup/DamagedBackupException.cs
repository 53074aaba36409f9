namespace Kv.Recovery.Backup;

/// <summary>A file of a backup is not as it was written.</summary>
internal sealed class DamagedBackupException(string file, string reason) : Exception($"{file}: {reason}")
{
    /// <summary>Its name in the backup's folder, or its whole path if it belongs to the base.</summary>
    public string File { get; } = file;

    /// <summary>What is wrong, in words.</summary>
    public string Reason { get; } = reason;
}
