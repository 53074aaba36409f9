namespace Kv.Protocol;

/// <summary>
/// Regions remember the views of an archive like those of a standby, under an id that is not taken for a cluster's.
/// </summary>
public static class ArchiveIds
{
    private const ulong Mark = 0xFFFF_FFFFUL << 32;

    public static ulong Of(uint archive) => Mark | archive;

    public static bool Is(ulong id) => (id & Mark) == Mark;
}
