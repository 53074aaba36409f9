using Kv.Bench.Loads;
using Kv.Client;

namespace Kv.Bench;

internal sealed class KvCoordination(KvClient client) : ICoordination
{
    public async Task WatchAsync(byte[] start, byte[] end, Action onChange)
    {
        var established = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await await Task.WhenAny(established.Task, FollowAsync());

        async Task FollowAsync()
        {
            await foreach (KvChanges batch in client.WatchAsync(new KvRange(start, end), new() { FromNow = true }))
            {
                for (int i = 0; i < batch.Count; i++)
                {
                    onChange();
                }

                if (batch.IsCurrent)
                {
                    established.TrySetResult();
                }
            }
        }
    }

    public async Task TakeTurnAsync()
    {
        await using KvLock held = await client.LockAsync("lock", new KvLockOptions { Fair = true });
    }
}
