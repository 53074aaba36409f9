using System.Globalization;

namespace Kv.Recovery.Archive;

/// <summary>The position after one step of a feed.</summary>
/// <param name="Timeline">Of the step.</param>
/// <param name="Step">Its number.</param>
/// <param name="RegionTicks">Its region time, since an older copy of the archive would use the number again.</param>
internal readonly record struct FeedCursor(TimelineId Timeline, long Step, long RegionTicks)
{
    /// <exception cref="FormatException">The text is no cursor.</exception>
    public static FeedCursor Parse(string text) =>
        text.Split('-') is [var id, var number, { Length: 16 } time] && TimelineId.Parse(id) is { } timeline
        && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long step)
        && long.TryParse(time, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long ticks)
            ? new FeedCursor(timeline, step, ticks)
            : throw new FormatException($"'{text}' is not the cursor of a feed; leave it out to begin with all rows");

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Timeline}-{Step}-{RegionTicks:x16}");
}
