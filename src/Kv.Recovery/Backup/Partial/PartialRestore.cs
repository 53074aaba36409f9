using System.Runtime.CompilerServices;
using Kv.Base;
using Kv.Client;
using Kv.Protocol;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup.Partial;

/// <summary>
/// Restores a range of a backup into a live cluster, by comparing it with one view of the target. It keeps no state, so
/// running it again resumes it. Every method reads both sides once; memory holds only the batches in flight.
/// </summary>
internal sealed class PartialRestore(
    RestoredRange range, KvView view, PartialRestoreOptions options, Limits limits, TransferCounters counters,
    DateTimeOffset now)
{
    /// <summary>A conflict has its whole batch read again.</summary>
    private const int BatchKeysMax = 500;

    // Each key takes a condition and a write.
    private readonly int _keysPerBatch = Math.Clamp(limits.BatchCountMax / 2, 1, BatchKeysMax);
    private readonly int _bytesPerBatch = Math.Min(BackupFormat.BlockBytesTarget, limits.BatchBytesMax);

    /// <exception cref="RecoveryException">The restore cannot be done as asked.</exception>
    public async Task<RestorePlan> PlanAsync(CancellationToken cancellationToken)
    {
        var plan = new RestorePlan();
        await foreach (RowPair pair in PairAsync(cancellationToken))
        {
            var step = RestoreStep.Decide(pair.Old, pair.New, options.Mode, now);
            RequirePossible(step);
            plan.Add(step, hasSavedValue: pair.New.Value is not null);
        }

        plan.Written.RequireWithin(limits);
        if (options.Mode == RestoreMode.Replace && plan.SavedCount == 0)
        {
            throw RecoveryException.Failure(
                "the backup holds no keys with this prefix or in this range, so --replace would only delete; check "
                    + "the backup and the keys, or use 'kvctl delete-range'");
        }

        return plan;
    }

    /// <summary>Runs <paramref name="work"/> for all steps that write, in batches of one region each.</summary>
    public async Task ForEachBatchAsync(
        Func<IReadOnlyList<RestoreStep>, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        await using var writes =
            new WriteWindow(WriteWindow.NewLine(), TimeProvider.System) { CountMax = options.Concurrency };
        await foreach (IReadOnlyList<RestoreStep> batch in BatchesAsync(cancellationToken))
        {
            await writes.AddAsync(RunAsync(batch), batch.Sum(BytesOf));
        }

        await writes.DrainAsync();

        async Task RunAsync(IReadOnlyList<RestoreStep> batch)
        {
            await work(batch, cancellationToken);
            counters.Advance(batch.Where(static step => step.WritesValue).Sum(BytesOf));
        }
    }

    private static int BytesOf(RestoreStep step) => RowCodec.BytesOf(step.Wanted);

    private void RequirePossible(RestoreStep step)
    {
        if (options.Mode == RestoreMode.IntoEmpty && step.Live.Value is not null && step.Value != ValueStep.None)
        {
            throw RecoveryException.Failure(
                $"the target is not empty: it holds key {ByteText.Format(step.Key.Span)}; add --missing to restore "
                    + "only absent keys, --replace to overwrite the others, or --to for another prefix");
        }
    }

    private async IAsyncEnumerable<RowPair> PairAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IAsyncEnumerable<KvViewRow> live =
            view.ReadRowsAsync(cancellationToken).Select(row => LeasedRows.AsDataUnlessLock(row, now));
        await foreach (RowPair pair in RowDiff.PairAsync(live, range.ReadAsync()))
        {
            cancellationToken.ThrowIfCancellationRequested();

            // Reserved keys belong to their cluster, so they are neither restored nor deleted.
            if (!ReservedKeys.Contain(pair.Key.Span))
            {
                counters.AddRow(RowCodec.BytesOf(pair.New));
                yield return pair;
            }
            else if (pair.New.Value is not null && !options.To.AsSpan().SequenceEqual(options.Prefix))
            {
                throw RecoveryException.Failure(
                    $"--to would write the reserved key {ByteText.Format(pair.Key.Span)}; give another prefix");
            }
        }
    }

    private async IAsyncEnumerable<IReadOnlyList<RestoreStep>> BatchesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var batch = new List<RestoreStep>();
        int batchBytes = 0;
        int region = 0;
        await foreach (RowPair pair in PairAsync(cancellationToken))
        {
            var step = RestoreStep.Decide(pair.Old, pair.New, options.Mode, now);
            if (!step.WritesValue && !step.RaisesSequence)
            {
                continue;
            }

            int stepBytes = BytesOf(step) + step.Key.Length + (step.Live.Value?.Length ?? 0);
            bool isFull = batch.Count == _keysPerBatch || batchBytes + stepBytes > _bytesPerBatch;
            if (batch.Count > 0 && (isFull || IsAfter(step.Key, region)))
            {
                yield return batch;
                batch = [];
                batchBytes = 0;
            }

            while (IsAfter(step.Key, region))
            {
                region++;
            }

            batch.Add(step);
            batchBytes += stepBytes;
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }

    private bool IsAfter(ReadOnlyMemory<byte> key, int region) =>
        region + 1 < view.Regions.Count
        && KeyOrder.Instance.Compare(key, view.Regions[region + 1].Range.Start.Memory) >= 0;
}
