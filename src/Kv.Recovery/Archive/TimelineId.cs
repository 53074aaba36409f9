using System.Globalization;
using Kv.Protocol;

namespace Kv.Recovery.Archive;

/// <summary>Names one history of a cluster, in which each step continues the one before.</summary>
/// <param name="Number">Rises with each timeline of a directory.</param>
/// <param name="Archive">Drawn for a directory's first timeline, and the same in all that follow.</param>
internal readonly record struct TimelineId(uint Number, uint Archive)
{
    private const int Digits = 16;

    public ulong Value => ((ulong)Number << 32) | Archive;

    /// <summary>The id by which the regions remember the archive's stamps.</summary>
    public ulong ReaderId => ArchiveIds.Of(Archive);

    /// <summary>Null = the text is no id.</summary>
    public static TimelineId? Parse(string text) =>
        text.Length == Digits
        && ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value)
            ? new TimelineId((uint)(value >> 32), (uint)value)
            : null;

    public override string ToString() => Value.ToString("x16", CultureInfo.InvariantCulture);
}
