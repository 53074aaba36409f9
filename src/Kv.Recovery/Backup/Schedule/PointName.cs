using System.Globalization;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>The name of a scheduled backup: kv-TIME for a full one, and kv-TIME-diff for a differential.</summary>
internal static class PointName
{
    private const string Format = "'kv-'yyyyMMdd'T'HHmmss'Z'";
    private const string DifferentialSuffix = "-diff";

    public static string Of(DateTimeOffset time, bool isDifferential) =>
        time.ToUniversalTime().ToString(Format, CultureInfo.InvariantCulture)
        + (isDifferential ? DifferentialSuffix : "");

    public static bool IsDifferential(string name) => name.EndsWith(DifferentialSuffix, StringComparison.Ordinal);

    /// <summary>When the backup began; null = the name is not that of a scheduled backup.</summary>
    public static DateTimeOffset? TimeOf(string name)
    {
        string full = IsDifferential(name) ? name[..^DifferentialSuffix.Length] : name;
        bool isTime = DateTimeOffset.TryParseExact(
            full, Format, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time);
        return isTime ? time : null;
    }
}
