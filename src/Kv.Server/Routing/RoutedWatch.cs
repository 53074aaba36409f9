using Kv.Client;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Access;
using Kv.Server.Client;
using Kv.Store.Access;

namespace Kv.Server.Routing;

/// <summary>Watches of callers without a client library: the store's own client follows the regions.</summary>
internal static class RoutedWatch
{
    private const int BufferBytes = 128 << 10;
    private const int LimitedMsMax = 500;

    public static async Task RunAsync(
        RoutedCall call, StoreClient client, WatchRequest watch, Func<WatchResponse, CancellationToken, Task> send,
        CancellationToken cancellationToken)
    {
        var asked = new Request { Changes = new() { Steps = { new RevisionStep { StartKey = watch.StartKey } } } };
        asked.Changes.EndKey = watch.EndKey;
        await call.AdmitAsync(asked);
        Caller user = call.User;
        Action? ended = user.BeginWatch(call.Port.Admission.Shares.Watches, out RegionError? limited);
        GatewayException.ThrowIf(limited);
        try
        {
            var wanted = new KvWatchOptions
            {
                From = CursorOf(watch),
                FromNow = watch.FromNow,
                KeysOnly = watch.KeysOnly,
                BufferBytes = BufferBytes,
                Budget = call.Port,
            };
            var range = new KvRange(watch.StartKey.Memory, watch.EndKey.Memory);
            await foreach (KvChanges batch in client.WatchAsync(range, wanted, cancellationToken)
                .WhileAllowedAsync(user, "watch", RequestNeeds.At(asked, 0)!.Value))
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
