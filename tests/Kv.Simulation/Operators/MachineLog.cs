using Microsoft.Extensions.Logging;

namespace Kv.Simulation.Operators;

/// <summary>Prints what a machine's process logs, if the run asks for that.</summary>
internal sealed class MachineLog(string machine, OperatorWorld world) : ILogger, ILoggerFactory
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => world.StoreLog is not null;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        world.StoreLog?.WriteLine($"{world.Time}     {machine}: {formatter(state, exception)}");

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
        // The output belongs to the run.
    }
}
