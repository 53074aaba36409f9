namespace Kv.Bench.Loads;

/// <summary>The timeout of every call in an open loop.</summary>
internal static class CallTimeout
{
    /// <summary>Null = the loop is closed, and no call is expected to time out.</summary>
    public static TimeSpan? Value { get; } =
        int.TryParse(Environment.GetEnvironmentVariable("BENCH_TIMEOUT_MS"), out int ms)
            ? TimeSpan.FromMilliseconds(ms)
            : null;
}
