using System.Collections.Concurrent;
using Kv.Client;
using Kv.Recovery.Data;

namespace Kv.Recovery.Backup.Partial;

/// <summary>
/// Writes the steps of a partial restore beside other writers. A key that has changed since the view is a conflict, and
/// is left as it is. Thread-safe.
/// </summary>
internal sealed class ConditionalWriter(IKvClient client, TimeProvider clock)
{
    private const int ConflictsListedMax = 100;

    /// <summary>Of a batch or a sequence whose attempts fail without showing why.</summary>
    private const int AttemptsMax = 5;

    /// <summary>No key has this revision.</summary>
    private static readonly KvExpectation Never = KvExpectation.Revision(ulong.MaxValue);

    private readonly ConcurrentQueue<byte[]> _conflicts = new();
    private long _conflictCount;

    public long ConflictCount => Interlocked.Read(ref _conflictCount);

    /// <summary>The first of the keys that were left.</summary>
    public IReadOnlyCollection<byte[]> Conflicts => _conflicts;

    /// <summary>Has the stores check the right to write the keys, by writes whose conditions always fail.</summary>
    /// <exception cref="KvAccessDeniedException">The user lacks the right for one of them.</exception>
    public async Task RequireRightsAsync(IEnumerable<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken)
    {
        var batch = new WriteBatch();
        foreach (ReadOnlyMemory<byte> key in keys)
        {
            batch.CompareAndDelete(key, Never);
        }

        try
        {
            await client.BatchAsync(batch, cancellationToken);
        }
        catch (KvUndeterminedException) when (!cancellationToken.IsCancellationRequested)
        {
            // A denial is never in doubt, and the batch changes nothing.
        }
    }

    public async Task WriteAsync(IReadOnlyList<RestoreStep> steps, CancellationToken cancellationToken)
    {
        await WriteValuesAsync([.. steps.Where(static step => step.WritesValue)], cancellationToken);
        foreach (RestoreStep step in steps.Where(static step => step.RaisesSequence))
        {
            await RaiseSequenceAsync(step.Key, step.Wanted.Sequence!.Value, cancellationToken);
        }
    }

    private static bool IsWanted(ValueWithRevision? held, RestoreStep step) => held is { } some
        ? step.Wanted.Value is { } value && value.Span.SequenceEqual(some.Value)
        : step.Wanted.Value is null;

    private async Task WriteValuesAsync(RestoreStep[] steps, CancellationToken cancellationToken)
    {
        int attempts = 0;
        while (steps.Length > 0)
        {
            try
            {
                if ((await client.BatchAsync(BatchOf(steps), cancellationToken)).AllApplied)
                {
                    return;
                }
            }
            catch (KvUndeterminedException) when (attempts < AttemptsMax && !cancellationToken.IsCancellationRequested)
            {
                // The keys show whether it took effect. If it lands late, its conditions still guard it.
            }

            RestoreStep[] open = await FindOpenAsync(steps, cancellationToken);
            attempts = open.Length < steps.Length ? 0 : attempts + 1;
            if (attempts > AttemptsMax)
            {
                // Another client creates and deletes one of the keys again and again.
                Array.ForEach(open, AddConflict);
                return;
            }

            steps = open;
        }
    }

    private WriteBatch BatchOf(RestoreStep[] steps)
    {
        var batch = new WriteBatch();
        DateTimeOffset now = clock.GetUtcNow();
        foreach (RestoreStep step in steps)
        {
            batch.Require(step.Key, step.Expected);
            if (step.Wanted.Value is not { } value || step.Wanted.Expires <= now)
            {
                batch.Delete(step.Key);
            }
            else
            {
                TimeSpan? left = step.Wanted.Expires is { } end ? RemainingTtl.Capped(end - now) : null;
                batch.Put(step.Key, value, new PutOptions { TimeToLive = left });
            }
        }

        return batch;
    }

    /// <summary>The steps whose keys are still as the view showed them. Notes the conflicts among the others.</summary>
    private async Task<RestoreStep[]> FindOpenAsync(RestoreStep[] steps, CancellationToken cancellationToken)
    {
        IReadOnlyList<ValueWithRevision?> found = await client.MultiGetAsync(
            [.. steps.Select(static step => step.Key)], options: null, cancellationToken);
        var open = new List<RestoreStep>();
        foreach ((RestoreStep step, ValueWithRevision? held) in steps.Zip(found))
        {
            KvExpectation state = held is { } some ? KvExpectation.Revision(some.Revision) : KvExpectation.Absent;
            if (state == step.Expected)
            {
                open.Add(step);
            }
            else if (!IsWanted(held, step))
            {
                AddConflict(step);
            }
        }

        return [.. open];
    }

    private void AddConflict(RestoreStep step)
    {
        if (Interlocked.Increment(ref _conflictCount) <= ConflictsListedMax)
        {
            _conflicts.Enqueue(step.Key.ToArray());
        }
    }

    /// <summary>Allocates the difference. A reset could undo another client's allocation.</summary>
    private async Task RaiseSequenceAsync(ReadOnlyMemory<byte> key, long next, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                long missing = next - await client.GetSequenceAsync(key, cancellationToken);
                if (missing > 0)
                {
                    await client.NextSequenceAsync(key, missing, cancellationToken);
                }

                return;
            }
            catch (KvUndeterminedException) when (attempt < AttemptsMax && !cancellationToken.IsCancellationRequested)
            {
                // The next read shows whether it took effect.
            }
        }
    }
}
