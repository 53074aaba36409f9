// Owns one attempt's hold on a job. Invariant: each write after the claim requires the job's key to have exactly the
// value that the claim wrote, which has a random mark (Claim law).
using Kv.Client.Core;

namespace Kv.Client.Queues;

/// <param name="queue">The job's queue.</param>
/// <param name="key">The job's key.</param>
/// <param name="value">The job's value while this claim holds it.</param>
/// <param name="timeToLive">How long others wait for a renewal.</param>
internal sealed class JobClaim(KvQueue queue, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan timeToLive)
    : IDisposable
{
    /// <summary>The rest is left unused, since clocks run at different speeds.</summary>
    private const double UsedShare = 0.95;

    private const int RenewalsPerTime = 3;
    private const int RetriesPerTime = 30;

    private readonly TimeProvider _clock = HolderClock.Of(queue.Clock);
    private readonly CancellationTokenSource _lost = new(Timeout.InfiniteTimeSpan, HolderClock.Of(queue.Clock));
    private long _renewedAt;
    private volatile bool _isCompleted;
    private volatile bool _isUnconfirmed;
    private volatile Task _completion = Task.CompletedTask;

    /// <summary>Canceled when another worker may have the job.</summary>
    public CancellationToken Lost => _lost.Token;

    public bool IsCompleted => _isCompleted;

    /// <summary>
    /// Whether the completion was rejected while too many jobs waited, so that the job is given back.
    /// </summary>
    public bool IsPostponed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The handler's last call to complete the job.</summary>
    public Task Completion
    {
        get => _completion;
        set => _completion = value;
    }

    /// <summary>Whether the claim is lost because the cluster did not take a renewal that was sent in time.</summary>
    public bool IsCutOff => _isUnconfirmed && _lost.IsCancellationRequested;

    public TimeSpan TimeLeft => (timeToLive * UsedShare) - _clock.GetElapsedTime(_renewedAt);

    /// <summary>False = the job has changed since it had this revision.</summary>
    public ValueTask<bool> TryTakeAsync(ulong revision) =>
        TryWriteAsync(KvExpectation.Revision(revision), CancellationToken.None);

    /// <summary>Ticks until the handler has ended, and renews the claim for as long as it holds the job.</summary>
    public async Task RenewAsync(Action onTick, CancellationToken handled)
    {
        TimeSpan pause = UntilRenewal();
        while (true)
        {
            await Pause.ForAsync(pause, _clock, handled).ConfigureAwait(false);
            if (handled.IsCancellationRequested)
            {
                return;
            }

            onTick();
            if (_isCompleted || _lost.IsCancellationRequested)
            {
                pause = timeToLive;
                continue;
            }

            try
            {
                if (TimeLeft > TimeSpan.Zero)
                {
                    _isUnconfirmed = true;
                }

                bool isHeld = await TryWriteAsync(KvExpectation.Value(value), handled).ConfigureAwait(false);

                // A response that comes after the claim was lost confirms nothing.
                if (!_lost.IsCancellationRequested)
                {
                    _isUnconfirmed = false;
                }

                pause = isHeld ? UntilRenewal() : timeToLive / RetriesPerTime;

                // A completion in progress may have deleted the key.
                if (!isHeld && _completion.IsCompleted)
                {
                    LoseAfter(TimeSpan.Zero);
                }
            }
            catch (Exception cause) when (cause is KvException or OperationCanceledException or ObjectDisposedException)
            {
                pause = timeToLive / RetriesPerTime;
            }
        }
    }

    public async Task CommitAsync(Func<KvTransaction, Task> work, CancellationToken cancellationToken)
    {
        await queue.Client.TransactAsync(
            async transaction =>
            {
                // The job is read last, so that renewals do not conflict with a slow function.
                await TransactionFunction.WaitAsync(work(transaction)).ConfigureAwait(false);
                if (!await TryDeleteAsync(transaction).ConfigureAwait(false))
                {
                    throw new KvClaimLostException(
                        "the job is completed already, or its claim has expired; nothing was written");
                }
            },
            cancellationToken).ConfigureAwait(false);
        _isCompleted = true;
        LoseAfter(Timeout.InfiniteTimeSpan);
    }

    public async Task<bool> TryDeleteAsync() =>
        (await queue.Client.CompareAndDeleteAsync(key, KvExpectation.Value(value)).ConfigureAwait(false)).Applied;

    /// <summary>Ends the claim by giving the job another value, under the same key or another.</summary>
    public Task<bool> TryMoveAsync(KvBytes newKey, KvBytes newValue) => queue.Client.TransactAsync(async transaction =>
    {
        bool isHeld = await TryDeleteAsync(transaction).ConfigureAwait(false);
        if (isHeld)
        {
            transaction.Put(newKey, newValue);
        }

        return isHeld;
    });

    public void Dispose() => _lost.Dispose();

    private async ValueTask<bool> TryDeleteAsync(KvTransaction transaction)
    {
        byte[]? current = await transaction.GetAsync(key).ConfigureAwait(false);
        if (current is null || !value.Span.SequenceEqual(current))
        {
            return false;
        }

        transaction.Delete(key);
        return true;
    }

    private async ValueTask<bool> TryWriteAsync(KvExpectation expected, CancellationToken cancellationToken)
    {
        long sentAt = _clock.GetTimestamp();
        ConditionalReceipt receipt =
            await queue.Client.CompareAndPutAsync(key, expected, value, cancellationToken).ConfigureAwait(false);
        if (receipt.Applied)
        {
            _renewedAt = sentAt;
            LeaseTimer.Set(LoseAfter, () => TimeLeft, timeToLive);
        }

        return receipt.Applied;
    }

    /// <summary>A completed job has no claim to lose, however long its handler continues.</summary>
    private void LoseAfter(TimeSpan time)
    {
        lock (_lost)
        {
            _lost.CancelAfter(_isCompleted ? Timeout.InfiniteTimeSpan : time);
        }
    }

    private TimeSpan UntilRenewal() =>
        AtLeastZero((timeToLive / RenewalsPerTime) - _clock.GetElapsedTime(_renewedAt));

    private static TimeSpan AtLeastZero(TimeSpan time) => time > TimeSpan.Zero ? time : TimeSpan.Zero;
}
