using Kv.Server.Access;
using Kv.Server.Metrics;
using Kv.Server.Requests;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

internal static class Observers
{
    /// <summary>For tests that do not look at metrics.</summary>
    public static RequestObserver Idle { get; } = new(
        TimeProvider.System, new RequestMetrics(), new SlowLog(0, TimeProvider.System, NullLogger.Instance), () => 1);

    /// <summary>Access mode off.</summary>
    public static Callers Anybody { get; } = new(new(new(), TimeProvider.System, _ => { }, _ => { }), _ => false);
}
