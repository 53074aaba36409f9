using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Logging;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Requests;

/// <summary>Keeps the newest slow requests, and logs one per second: in a stall, all requests are slow.</summary>
internal sealed partial class SlowLog(long thresholdMs, TimeProvider clock, ILogger log)
{
    private const int KeptMax = 100;
    private const int LineIntervalMs = 1_000;

    private long _nextLineAt = long.MinValue;

    public Recent<SlowRequest> Newest { get; } = new(KeptMax);

    public bool IsSlow(long nanoseconds) => thresholdMs > 0 && nanoseconds >= thresholdMs * 1_000_000;

    public void Add(SlowRequest request)
    {
        request.UnixMs = clock.GetUtcNow().ToUnixTimeMilliseconds();
        Newest.Add(request);
        Instant now = Instant.Now(clock);
        long due = Volatile.Read(ref _nextLineAt);
        if (now.Nanoseconds >= due
            && Interlocked.CompareExchange(ref _nextLineAt, now.PlusMs(LineIntervalMs).Nanoseconds, due) == due)
        {
            Slow(log, SlowRequestText.Of(request));
        }
    }

    [LoggerMessage(7011, LogLevel.Warning, "slow request: {Timing}")]
    private static partial void Slow(ILogger logger, string timing);
}
