using Kv.Client;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Server.Access;
using Kv.Store.Access;
using Kv.Store.Sharing;

namespace Kv.Server.Routing;

/// <summary>Watches of callers without a client library: the store's own client follows the regions.</summary>
internal static class RoutedWatch
{
    private const int BufferBytes = 128 << 10;
    private const int LimitedMsMax = 500;

    /// <summary>Checks the caller's right, the range and the cursor. Returns the watch as a poll.</summary>
    public static async Task<Request> AdmitAsync(RoutedCall call, WatchRequest watch)
    {
        var asked = new Request { Changes = new() { Steps = { new RevisionStep { StartKey = watch.StartKey } } } };
        asked.Changes.EndKey = watch.EndKey;
        await call.AdmitAsync(asked);
        CursorOf(watch);
        return new KeyInterval(watch.StartKey, watch.EndKey).IsEmpty
            ? throw GatewayException.Invalid("the range of the watch holds no key")
            : asked;
    }

    public static async Task RunAsync(
        RoutedCall call, Router router, WatchRequest watch, FairPool pool,
        Func<WatchResponse, CancellationToken, Task> send, CancellationToken cancellationToken)
    {
        Request asked = await AdmitAsync(call, watch);
        Caller user = call.User;
        Action? ended = user.BeginWatch(pool, out RegionError? limited);
        GatewayException.ThrowIf(limited);
        KvException? stall = null;
        try
        {
            var wanted = new KvWatchOptions
            {
                From = CursorOf(watch),
                FromNow = watch.FromNow,
                KeysOnly = watch.KeysOnly,
                BufferBytes = BufferBytes,
                Budget = call.Port,
                IsPrimaryOnly = call.IsPrimaryOnly,
                OnStall = cause => Volatile.Write(ref stall, cause),
            };
            var range = new KvRange(watch.StartKey.Memory, watch.EndKey.Memory);
            await foreach (KvChanges batch in router.Client.WatchAsync(range, wanted, cancellationToken)
                .WhileAllowedAsync(user, "watch", RequestNeeds.At(asked, 0)!.Value, WhyCutOff))
            {
                var response = new WatchResponse
                {
                    Changes = { batch.Response.Changes },
                    Cursor = batch.Cursor.ToString(),
                    IsCurrent = batch.IsCurrent,
                    IsFolded = batch.IsFolded,
                };
                await call.Port.AwaitClientAsync(new ValueTask(send(response, cancellationToken)));

                // Each batch counts as a poll of the user's own would.
                user.Charge(response);
                call.Port.Forget(batch.Bytes);
                while (user.Admit(asked)?.ServerIsBusy is { } busy)
                {
                    await Task.Delay((int)Math.Min(busy.RetryAfterMs, LimitedMsMax), cancellationToken);
                }
            }
        }
        finally
        {
            ended!();
        }

        // On a store that is ready, the region itself is unavailable, and no other store would do better.
        RegionError? WhyCutOff() => Volatile.Read(ref stall) is not null && router.Readiness.WhyNot is { } why
            ? new RegionError { Message = $"this store cannot follow the changes: {why}", NotReady = new() }
            : null;
    }

    private static KvCursor? CursorOf(WatchRequest watch)
    {
        try
        {
            return watch.Cursor.Length == 0 ? null : KvCursor.Parse(watch.Cursor);
        }
        catch (FormatException e)
        {
            throw GatewayException.Invalid(e.Message);
        }
    }
}
