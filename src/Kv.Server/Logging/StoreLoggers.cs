using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>
/// The loggers of one store. Their level can change while it runs. Whatever the level, they keep the newest events of
/// level info and above, for diagnostics.
/// </summary>
internal sealed class StoreLoggers(ILoggerFactory inner, LogLevel level, TimeProvider clock) : ILoggerFactory
{
    private const int KeptMax = 1_000;

    /// <summary>It is written at every level, and kept apart, so that many of them displace no other event.</summary>
    private const int RangeDeleteEvent = 2040;

    private readonly Recent<LogEvent> _events = new(KeptMax);
    private readonly Recent<LogEvent> _rangeDeletes = new(KeptMax / 50);
    private volatile LogLevel _level = level;

    public LogLevel Level
    {
        get => _level;
        set => _level = value;
    }

    /// <summary>Oldest first.</summary>
    public IEnumerable<LogEvent> LastEvents(int count) =>
        _events.Last(count).Concat(_rangeDeletes.Last(count)).OrderBy(static one => one.UnixMs).TakeLast(count);

    public ILogger CreateLogger(string categoryName) =>
        new Logger(this, inner.CreateLogger(categoryName), categoryName, clock);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The inner factory belongs to the process.
    }

    private sealed class Logger(StoreLoggers owner, ILogger inner, string category, TimeProvider clock) : ILogger
    {
        // Frameworks report every call as information.
        private readonly LogLevel _keptFrom =
            category.Split('.')[0] is "Microsoft" or "Grpc" ? LogLevel.None : LogLevel.Information;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None
            && (logLevel >= _keptFrom || (logLevel >= owner.Level && inner.IsEnabled(logLevel)));

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (logLevel >= _keptFrom && state is IEnumerable<KeyValuePair<string, object?>> values)
            {
                (eventId.Id == RangeDeleteEvent ? owner._rangeDeletes : owner._events).Add(new LogEvent
                {
                    UnixMs = clock.GetUtcNow().ToUnixTimeMilliseconds(),
                    Level = LogLine.Name(logLevel),
                    Source = LogLine.ShortName(category),
                    Text = RedactedText.Of(category, logLevel, eventId, values),
                });
            }

            if (logLevel >= owner.Level || eventId.Id == RangeDeleteEvent)
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
