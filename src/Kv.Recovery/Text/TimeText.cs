using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Recovery.Text;

/// <summary>Reads a moment as logs and tools print it. It needs a zone: a guess could be wrong by hours.</summary>
internal static partial class TimeText
{
    private const string Examples = "write 2027-01-05T14:07Z or 2027-01-05T15:07:30+01:00";

    /// <summary>Without the weekday, and with the zone as an offset at the end.</summary>
    private static readonly string[] Formats =
    [
        .. from date in (string[])
           [
               "yyyy-MM-dd'T'", "yyyy-MM-dd ", "yyyy/MM/dd ", "d MMM yyyy ", "dd/MMM/yyyy:", "MMM d yyyy ",
           ]
           from clock in (string[])["HH:mm", "HH:mm:ss.FFFFFFF", "hh:mm:ss tt"]
           select $"{date}{clock} zzz",
        "MMM d HH:mm:ss yyyy zzz",
        "MMM d hh:mm:ss tt yyyy zzz",
        "yyyyMMdd'T'HHmm zzz",
        "yyyyMMdd'T'HHmmss.FFFFFFF zzz",
    ];

    /// <exception cref="FormatException">The message says what is wrong with the text.</exception>
    public static DateTimeOffset Parse(string text)
    {
        string time = Blanks().Replace(text.Trim().Trim('[', ']'), " ").ToUpperInvariant();
        if (UnixSeconds().Match(time) is { Success: true } unix)
        {
            decimal seconds = decimal.Parse(unix.Groups["seconds"].Value, CultureInfo.InvariantCulture);
            return DateTimeOffset.UnixEpoch.AddTicks((long)(seconds * TimeSpan.TicksPerSecond));
        }

        if (UnixMs().IsMatch(time))
        {
            // All of that millisecond, so that it selects the point whose unix_ms it is.
            long ms = long.Parse(time.TrimStart('@'), CultureInfo.InvariantCulture);
            return DateTimeOffset.FromUnixTimeMilliseconds(ms + 1).AddTicks(-1);
        }

        Match parts = Parts().Match(Weekday().Replace(time, ""));
        string zone = parts.Groups["zone"].Value;
        if (!parts.Success || zone is "" or "AM" or "PM")
        {
            throw new FormatException($"'{text}' is not a time with a zone; {Examples}");
        }

        string offset = OffsetOf(zone) ?? throw new FormatException(
            $"'{text}' has the zone {zone}, and such names are ambiguous; give its offset, as in "
                + "2027-01-05T15:07:30+01:00");
        string clock = Fraction().Replace(parts.Groups["time"].Value, ".${digits}");
        return DateTimeOffset.TryParseExact(
            $"{clock}{parts.Groups["year"].Value} {offset}", Formats, CultureInfo.InvariantCulture,
            DateTimeStyles.None, out DateTimeOffset moment)
            ? moment
            : throw new FormatException($"'{text}' has a zone, but no valid date and time before it; {Examples}");
    }

    /// <summary>For people. It is rounded up, so that it selects a point when it is given to --at.</summary>
    public static string Format(DateTimeOffset time) => time.AddTicks(TimeSpan.TicksPerSecond - 1).ToUniversalTime()
        .ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    private static string? OffsetOf(string zone)
    {
        if (zone is "Z" or "UTC" or "GMT")
        {
            return "+00:00";
        }

        string digits = zone[1..].Replace(":", "", StringComparison.Ordinal).PadRight(4, '0');
        return zone[0] is '+' or '-' ? $"{zone[0]}{digits[..2]}:{digits[2..]}" : null;
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();

    [GeneratedRegex(@"^@?(?<seconds>[0-9]{10}(\.[0-9]{1,9})?)$", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex UnixSeconds();

    [GeneratedRegex("^@?[0-9]{13}$")]
    private static partial Regex UnixMs();

    [GeneratedRegex("^(MON|TUE|WED|THU|FRI|SAT|SUN),? ", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex Weekday();

    // Go and JavaScript print a name after the offset, and 'date' prints the year after the zone.
    [GeneratedRegex(
        @"^(?<time>[^+]*?[0-9]{2}:?[0-9]{2}([.,][0-9]+)?( [AP]M)?) ?"
            + @"((GMT|UTC)?(?<zone>[+-][0-9]{2}(:?[0-9]{2})?)( [A-Z]{3,5}| \(.*\))?|(?<zone>[A-Z]{1,5}))"
            + "(?<year> [0-9]{4})?$",
        RegexOptions.ExplicitCapture,
        1_000)]
    private static partial Regex Parts();

    // .NET keeps seven digits.
    [GeneratedRegex("[.,](?<digits>[0-9]{1,7})[0-9]*", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex Fraction();
}
