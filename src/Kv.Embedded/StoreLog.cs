using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Kv.Embedded;

/// <summary>Turns the lines of one store process into log entries of the application.</summary>
internal sealed class StoreLog(ILoggerFactory loggers)
{
    public const string Category = "Kv.Embedded";

    private const string ProgramPrefix = "kvserver: ";

    /// <summary>The last message that can explain an exit.</summary>
    public string? LastFailure { get; private set; }

    public void Write(string line)
    {
        if (Parse(line) is not { } entry)
        {
            // Settings are rejected before the log exists, and the runtime writes a crash as plain text.
            LastFailure = line.StartsWith(ProgramPrefix, StringComparison.Ordinal)
                ? line[ProgramPrefix.Length..]
                : LastFailure ?? line;
            loggers.CreateLogger($"{Category}.Store").LogDebug("{Line}", line);
            return;
        }

        string message = entry.GetValueOrDefault("message", "");
        LogLevel level = LevelOf(entry.GetValueOrDefault("level"));
        if (level == LogLevel.Critical)
        {
            LastFailure = entry.GetValueOrDefault("Reason", message);
        }

        _ = int.TryParse(entry.GetValueOrDefault("event"), provider: null, out int eventId);
        string text = entry.TryGetValue("exception", out string? exception) ? $"{message}\n{exception}" : message;
        KeyValuePair<string, object?>[] values =
        [
            .. entry.Where(static pair => char.IsUpper(pair.Key[0]))
                .Select(static pair => new KeyValuePair<string, object?>(pair.Key, pair.Value)),
        ];
        loggers.CreateLogger($"{Category}.Store.{entry.GetValueOrDefault("source")}")
            .Log(level, new EventId(eventId), values, exception: null, (_, _) => text);
    }

    private static Dictionary<string, string>? Parse(string line)
    {
        try
        {
            using var json = JsonDocument.Parse(line);
            var entry = new Dictionary<string, string>(StringComparer.Ordinal);
            foreach (JsonProperty property in json.RootElement.EnumerateObject())
            {
                entry.TryAdd(property.Name, property.Value.ToString());
            }

            return entry;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static LogLevel LevelOf(string? name) => name switch
    {
        "trace" => LogLevel.Trace,
        "debug" => LogLevel.Debug,
        "info" => LogLevel.Information,
        "warn" => LogLevel.Warning,
        "error" => LogLevel.Error,
        _ => LogLevel.Critical,
    };
}
