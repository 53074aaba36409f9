using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Recovery.Text;

/// <summary>Times in ISO 8601, also with a space before the time of day, and UTC for Z, as kvctl prints them.</summary>
internal static partial class TimeText
{
    private const int UnixMsDigits = 13;

    /// <summary>Takes a time with a zone, since a guess could be wrong by hours, or @ and Unix seconds.</summary>
    /// <exception cref="FormatException">It is neither.</exception>
    public static DateTimeOffset Parse(string text)
    {
        // The limit rejects Unix milliseconds.
        if (text is ['@', .. string digits]
            && decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal unix)
            && unix <= uint.MaxValue)
        {
            return DateTimeOffset.UnixEpoch.AddTicks((long)(unix * TimeSpan.TicksPerSecond));
        }

        if (TryParse(text) is { Kind: DateTimeKind.Utc } time)
        {
            return new DateTimeOffset(time, TimeSpan.Zero);
        }

        string number = text.TrimStart('@');
        throw new FormatException($"'{text}' is not a time with a zone; "
            + (number.Length == UnixMsDigits && number.All(char.IsAsciiDigit)
                ? $"if these are Unix milliseconds, write @{number[..^3]}.{number[^3..]}"
                : "write 2027-01-05T14:07Z, 2027-01-05T15:07:30+01:00 or @1799158050"));
    }

    /// <summary>In UTC if the text has a zone, and else of an unspecified kind. Null = it is no time.</summary>
    public static DateTime? TryParse(string text) => IsoStart().IsMatch(text) && DateTime.TryParse(
        text.Replace("UTC", "Z", StringComparison.Ordinal), CultureInfo.InvariantCulture,
        DateTimeStyles.AdjustToUniversal, out DateTime time)
        ? time
        : null;

    /// <summary>For people. It is rounded up, so that it selects a point when it is given to --at.</summary>
    public static string Format(DateTimeOffset time) => time.AddTicks(TimeSpan.TicksPerSecond - 1).ToUniversalTime()
        .ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    public static DateTimeOffset RoundUpToMs(DateTimeOffset time) => DateTimeOffset.FromUnixTimeMilliseconds(
        time.ToUnixTimeMilliseconds() + (time.UtcTicks % TimeSpan.TicksPerMillisecond > 0 ? 1 : 0));

    /// <summary>For a time in whole milliseconds, as one word that can be given to --at.</summary>
    public static string FormatExact(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>The library alone would guess the day of 01/02/2027, and take 12:00 for today.</summary>
    [GeneratedRegex("^ *[0-9]{4}-[0-9]{2}-[0-9]{2}([Tt ][0-9]{2}:[0-9]{2}|$)", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex IsoStart();
}
