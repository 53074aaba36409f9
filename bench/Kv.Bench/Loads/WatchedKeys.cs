using System.Threading.Channels;

namespace Kv.Bench.Loads;

/// <summary>Keys with watchers. A step puts the next one, and ends when all its watchers have the change.</summary>
internal sealed class WatchedKeys(ITarget target, Records records)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly Channel<WatchedKey> _idle = Channel.CreateUnbounded<WatchedKey>();

    public async Task WatchAsync(int keys, int watchersPerKey)
    {
        keys = Math.Min(keys, records.LoadedCount);

        // 7919 is a prime: consecutive steps go to different regions.
        for (int i = 0; i < keys; i++)
        {
            var one = new WatchedKey((int)(i * 7919L % keys * records.LoadedCount / keys), watchersPerKey);
            byte[] key = records.KeyOf(one.Number);
            for (int watcher = 0; watcher < watchersPerKey; watcher++)
            {
                await target.Coordination.WatchAsync(key, [.. key, 0], one.OnChange);
            }

            await _idle.Writer.WriteAsync(one);
        }
    }

    public async Task StepAsync(ulong salt)
    {
        WatchedKey one = await _idle.Reader.ReadAsync();
        await Task.WhenAll(
            one.ExpectAsync().WaitAsync(Patience),
            target.PutAsync(records.KeyOf(one.Number), records.ValueOf(one.Number, salt), CancellationToken.None));
        await _idle.Writer.WriteAsync(one);
    }

    private sealed class WatchedKey(int number, int watchers)
    {
        private TaskCompletionSource? _seen;
        private int _missing;

        public int Number => number;

        public Task ExpectAsync()
        {
            (_seen, _missing) = (new(TaskCreationOptions.RunContinuationsAsynchronously), watchers);
            return _seen.Task;
        }

        public void OnChange()
        {
            if (Interlocked.Decrement(ref _missing) == 0)
            {
                _seen!.SetResult();
            }
        }
    }
}
