using Grpc.Core;
using Kv.Client;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Access;
using Kv.Server.Ports;
using Kv.Store.Access;

namespace Kv.Server.Client;

/// <summary>Watches of callers without a client library: the store's own client follows the regions.</summary>
internal sealed partial class KvService
{
    private const int WatchBufferBytes = 128 << 10;
    private const int BudgetBytesPerWatch = 4 << 20;
    private const int LimitedMsMax = 500;

    private int _watchCount;

    public override async Task Watch(
        WatchRequest call, IServerStreamWriter<WatchResponse> writer, ServerCallContext context)
    {
        Caller user = UserOf(context);
        var asked = new Request { Changes = new() { Steps = { new RevisionStep { StartKey = call.StartKey } } } };
        asked.Changes.EndKey = call.EndKey;
        CallGuard.Require(user.Admit(asked));
        Action? ended = user.BeginWatch(out RegionError? limited);
        long countMax = options.Memory.Bytes / BudgetBytesPerWatch;
        try
        {
            if (Interlocked.Increment(ref _watchCount) > countMax)
            {
                throw Refusal.Of(
                    StatusCode.ResourceExhausted, $"the store serves {countMax} watches, its limit by memory.bytesMax");
            }

            CallGuard.Require(limited);
            var wanted = new KvWatchOptions
            {
                From = call.Cursor.Length == 0 ? null : KvCursor.Parse(call.Cursor),
                FromNow = call.FromNow,
                KeysOnly = call.KeysOnly,
                BufferBytes = WatchBufferBytes,
            };
            var range = new KvRange(call.StartKey.Memory, call.EndKey.Memory);
            await foreach (KvChanges batch in client.WatchAsync(range, wanted, context.CancellationToken)
                .WhileAllowedAsync(user, "watch", RequestNeeds.At(asked, 0)!.Value))
            {
                var response = new WatchResponse
                {
                    Changes = { batch.Response.Changes },
                    Cursor = batch.Cursor.ToString(),
                    IsCurrent = batch.IsCurrent,
                    IsFolded = batch.IsFolded,
                };
                await writer.WriteAsync(response, context.CancellationToken);

                // Each batch counts as a poll of the user's own would.
                user.Charge(response);
                while (user.Admit(asked)?.ServerIsBusy is { } busy)
                {
                    await Task.Delay((int)Math.Min(busy.RetryAfterMs, LimitedMsMax), context.CancellationToken);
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
            Interlocked.Decrement(ref _watchCount);
            ended?.Invoke();
        }
    }
}
