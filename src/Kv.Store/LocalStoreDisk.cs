namespace Kv.Store;

/// <summary>How a store's disk stands, for metrics and status pages.</summary>
public static class LocalStoreDisk
{
    /// <summary>The newest picture; from any thread.</summary>
    public static DiskPicture Disk(this LocalStore store) => ((Door)store.Door).Writes.Disk;
}
