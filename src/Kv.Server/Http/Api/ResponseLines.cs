// Owns a response that is lines of JSON. With the header Kv-Heartbeat-Ms any response becomes one, as soon as it takes
// long: an empty line then shows that the store is alive. The status is 200 from then on, so a failure is a line too.
using Kv.Base;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

internal static class ResponseLines
{
    public const string MediaType = "application/x-ndjson";

    private const string HeartbeatHeader = "Kv-Heartbeat-Ms";

    /// <summary>
    /// A quicker response keeps its own status. A caller soon learns whether a copy has reached a store.
    /// </summary>
    private static readonly TimeSpan FirstHeartbeat = TimeSpan.FromMilliseconds(100);

    public static bool HasHeartbeats(this HttpContext http) =>
        !string.IsNullOrEmpty(http.Request.Headers[HeartbeatHeader]);

    public static async Task RunWithHeartbeatsAsync(HttpContext http, TimeProvider clock, Func<Task> respond)
    {
        string asked = http.Request.Headers[HeartbeatHeader].ToString();
        long intervalMs = WholeNumber.Parse(asked) is > 0 and long ms ? ms : -1;
        using var heartbeats = new Heartbeats(Heartbeats.IntervalOf(intervalMs), clock) { FirstAfter = FirstHeartbeat };
        http.Features.Set(heartbeats);
        try
        {
            await heartbeats.RunAsync(_ => respond(), BeatAsync, http.RequestAborted);
        }
        finally
        {
            http.Features.Set<Heartbeats>(null);
        }

        Task BeatAsync() => http.Response is { ContentLength: null, StatusCode: StatusCodes.Status200OK }
            ? SendAsync(http, "\n"u8.ToArray())
            : Task.CompletedTask;
    }

    /// <summary>Runs a write while no heartbeat is written.</summary>
    public static Task BetweenHeartbeatsAsync(this HttpContext http, Func<Task> write) =>
        http.Features.Get<Heartbeats>()?.WriteAsync(write) ?? write();

    public static Task WriteLinesAsync(this HttpContext http, ReadOnlyMemory<byte> lines) =>
        http.BetweenHeartbeatsAsync(() => SendAsync(http, lines));

    private static Task SendAsync(HttpContext http, ReadOnlyMemory<byte> lines)
    {
        if (!http.Response.HasStarted)
        {
            http.Response.ContentType ??= MediaType;
            http.Response.Headers["X-Accel-Buffering"] = "no";
        }

        return http.Response.Body.WriteAsync(lines, CancellationToken.None).AsTask();
    }
}
