using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>Finds the backups that were taken while a clock was ahead.</summary>
internal static class FutureDates
{
    /// <summary>The clocks of two machines may differ by this.</summary>
    private static readonly TimeSpan SkewMax = TimeSpan.FromMinutes(5);

    public static bool IsFuture(DateTimeOffset time, DateTimeOffset now) => time > now + SkewMax;

    /// <summary>A warning of the backups that are dated in the future; null = none is.</summary>
    public static string? Describe(IReadOnlyList<(string Name, DateTimeOffset Time)> backups, DateTimeOffset now)
    {
        (string Name, DateTimeOffset Time)[] future = [.. backups.Where(backup => IsFuture(backup.Time, now))];
        if (future.Length == 0)
        {
            return null;
        }

        (string name, DateTimeOffset time) = future.MaxBy(static backup => backup.Time);
        return $"{QuantityText.Of(future.Length, "backup is", "backups are")} dated in the future, such as {name} of "
            + $"{TimeText.Format(time)}: a clock was ahead, or this machine's clock is behind";
    }
}
