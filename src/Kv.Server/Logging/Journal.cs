using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>The journal of systemd, which takes the priority of a line from its prefix (sd-daemon(3)).</summary>
internal static class Journal
{
    /// <summary>The variable is inherited, so it counts only if it names this very stream (systemd.exec(5)).</summary>
    public static bool IsStandardError() =>
        Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':') is [_, var inode]
        && new FileInfo("/proc/self/fd/2").LinkTarget == $"socket:[{inode}]";

    public static string PrefixOf(LogLevel level) => level switch
    {
        LogLevel.Critical => "<2>",
        LogLevel.Error => "<3>",
        LogLevel.Warning => "<4>",
        LogLevel.Information => "<6>",
        _ => "<7>",
    };
}
