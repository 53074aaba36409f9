using System.Globalization;
using Kv.Base;

namespace Kv.Ctl.Text;

/// <summary>
/// Durations as people write them on a command line: <c>250ms</c>, <c>10s</c>, <c>2m</c>; a bare number is seconds.
/// </summary>
internal static class DurationText
{
    public static readonly TimeSpan Max = TimeSpan.FromHours(24);

    public static readonly TimeSpan MaxToLive = TimeSpan.FromDays(36_500);

    /// <summary>
    /// Throws <see cref="FormatException"/> for what is no duration, not above zero, or above <see cref="Max"/>.
    /// </summary>
    public static TimeSpan Parse(string text) =>
        TryParse(text, Max) ?? throw new FormatException(
            $"'{text}' is not a duration between 1ms and 24h, such as 250ms, 10s or 2m");

    /// <summary>The same for a value's time to live.</summary>
    public static TimeSpan ParseTimeToLive(string text) =>
        TryParse(text, MaxToLive) ?? throw new FormatException(
            $"'{text}' is not a time to live between 1ms and 36500d, such as 30s, 5m or 7d");

    /// <summary>A standby's delay needs its unit: 6 seconds in place of 6 hours cannot be undone.</summary>
    public static TimeSpan ParseDelay(string text) => IsZero(text)
        ? TimeSpan.Zero
        : TryParse(text, MaxToLive, bareUnit: "")
            ?? throw new FormatException($"'{text}' is not 0 or a delay with its unit, such as 30m, 6h or 2d");

    public static bool IsZero(string text) => UnitText.Milliseconds(text, bareUnit: "s") == 0;

    private static TimeSpan? TryParse(string text, TimeSpan max, string bareUnit = "s") =>
        UnitText.Milliseconds(text, bareUnit) is > 0 and long ms && ms <= max.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(ms)
            : null;

    public static string Format(TimeSpan time) => time switch
    {
        { TotalSeconds: < 1 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0} ms"),
        { TotalMinutes: < 1 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{(long)time.TotalMinutes} min {time.Seconds} s"),
    };
}
