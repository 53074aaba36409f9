using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Ports;

/// <summary>
/// Loggers for a port. Grpc.AspNetCore logs each malformed request as an error with its stack: clients could fill the
/// log. What handlers do wrong is told by <see cref="CallBinder"/>.
/// </summary>
internal sealed class PortLoggers(ILoggerFactory inner) : ILoggerFactory
{
    /// <summary>It would log URLs, which hold keys, and start an activity and a scope for every request.</summary>
    private const string RequestLog = "Microsoft.AspNetCore.Hosting.Diagnostics";

    public ILogger CreateLogger(string categoryName) =>
        categoryName.StartsWith("Grpc.", StringComparison.Ordinal) || categoryName == RequestLog
            ? NullLogger.Instance : inner.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The loggers behind it belong to the process.
    }
}
