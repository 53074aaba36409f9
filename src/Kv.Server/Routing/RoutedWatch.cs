using Grpc.Core;
using Kv.Client;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Access;
using Kv.Server.Client;
using Kv.Server.Ports;
using Kv.Store.Access;

namespace Kv.Server.Routing;

/// <summary>Watches of callers without a client library: the store's own client follows the regions.</summary>
internal static class RoutedWatch
{
    private const int BufferBytes = 128 << 10;
    private const int LimitedMsMax = 500;

    /// <summary>A stalled reader keeps the batch, the next one, and its encoded copies.</summary>
    private const int CopiesPerBatch = 6;

    public static async Task RunAsync(
        StoreClient client, CallMemory memory, Caller user, WatchRequest call,
        Func<WatchResponse, CancellationToken, Task> send, CancellationToken cancellationToken)
    {
        var asked = new Request { Changes = new() { Steps = { new RevisionStep { StartKey = call.StartKey } } } };
        asked.Changes.EndKey = call.EndKey;
        CallGuard.Require(await user.AdmitAsync(asked, int.MaxValue, cancellationToken));
        Action? ended = user.BeginWatch(out RegionError? limited);
        try
        {
            CallGuard.Require(limited);
            var wanted = new KvWatchOptions
            {
                From = call.Cursor.Length == 0 ? null : KvCursor.Parse(call.Cursor),
                FromNow = call.FromNow,
                KeysOnly = call.KeysOnly,
                BufferBytes = BufferBytes,
            };
            var range = new KvRange(call.StartKey.Memory, call.EndKey.Memory);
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
                using (memory.ReserveMessage(CopiesPerBatch * batch.Bytes))
                {
                    await send(response, cancellationToken);
                }

                // Each batch counts as a poll of the user's own would.
                user.Charge(response);
                while (user.Admit(asked)?.ServerIsBusy is { } busy)
                {
                    await Task.Delay((int)Math.Min(busy.RetryAfterMs, LimitedMsMax), cancellationToken);
                }
            }
        }
        catch (Exception e) when (e is KvException or FormatException)
        {
            bool isInvalid = e is KvInvalidRequestException or FormatException;
            throw Refusal.Of(isInvalid ? StatusCode.InvalidArgument : StatusCode.Unavailable, e.Message);
        }
        finally
        {
            ended?.Invoke();
        }
    }
}
