namespace Kv.Client.Queues;

/// <summary>Where one attempt runs: in a slot of its worker, or among the waiting jobs. Thread-safe.</summary>
internal sealed class JobPlace(WaitingJobs waiting) : IDisposable
{
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isEnded;

    /// <summary>Completes when the job leaves its slot to wait.</summary>
    public Task Left => _left.Task;

    /// <summary>Waits outside the slot until a rejected write is retried. False = too many jobs wait already.</summary>
    public async Task<bool> TryWaitAsync(Exception rejection, CancellationToken stop)
    {
        lock (_left)
        {
            if (_isEnded || !(Left.IsCompleted || waiting.TryAdd()))
            {
                return false;
            }

            _left.TrySetResult();
        }

        await waiting.Work.BackOffAsync(rejection, stop).ConfigureAwait(false);
        return true;
    }

    public void Dispose()
    {
        lock (_left)
        {
            _isEnded = true;
            if (Left.IsCompleted)
            {
                waiting.Remove();
            }
        }
    }
}
