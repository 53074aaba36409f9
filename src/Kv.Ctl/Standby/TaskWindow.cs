namespace Kv.Ctl.Standby;

/// <summary>Keeps a few writes in flight. Disposing it waits for those that a failure has left.</summary>
internal sealed class TaskWindow(int size) : IAsyncDisposable
{
    private readonly Queue<Task> _running = new();

    /// <summary>Returns when there is room for another task.</summary>
    public Task AddAsync(Task task)
    {
        _running.Enqueue(task);
        return _running.Count < size ? Task.CompletedTask : _running.Dequeue();
    }

    public async Task DrainAsync()
    {
        while (_running.TryDequeue(out Task? task))
        {
            await task;
        }
    }

    public async ValueTask DisposeAsync()
    {
        while (_running.TryDequeue(out Task? task))
        {
            await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
