// Owns the writing of steps to their keys. A step is applied whole, and before the next: it is noted as begun before
// its first row, and applying it again gives the same keys (Standby law). Merged steps count as one.
using Kv.Base;
using Kv.Client;
using Kv.Recovery.Backup;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Standby;

internal sealed class StepApplier(IStandby standby, Fence fence, StandbyState state, StandbyOptions options)
{
    private readonly string _id = state.Role.Id;
    private readonly StepReader _reader = new(standby, state.Role.Id);

    public AppliedSteps Applied { get; private set; } = state.Applied;

    /// <summary>Applies the next step, merged with as many of those up to <paramref name="last"/> as fit.</summary>
    /// <exception cref="RecoveryException">The next step is corrupt.</exception>
    /// <exception cref="KvException">Also if the next step needs higher limits.</exception>
    public async Task ApplySomeAsync(long last, CancellationToken cancellationToken)
    {
        long first = Applied.Number + 1;
        Invariant.Require(first <= last);
        try
        {
            (IAsyncEnumerable<StepBlock> blocks, long through, StepHeader header) =
                await MergeAsync(first, last, cancellationToken) ?? await ReadLargeAsync(first, cancellationToken);
            await WriteAsync(blocks, through, header, cancellationToken);
            await fence.DeleteAsync(StandbyKeys.StepRange(_id, first, through), cancellationToken);
        }
        catch (UnusableStepException step)
        {
            throw await NoteAsync(step, cancellationToken);
        }
    }

    /// <summary>Deletes the steps that are applied, and those of an earlier init.</summary>
    public async Task DeleteOldStepsAsync(CancellationToken cancellationToken)
    {
        var all = KvRange.Prefix(StandbyKeys.Steps);
        await fence.DeleteAsync(new KvRange(all.Start, StandbyKeys.Step(_id, Applied.Number + 1)), cancellationToken);
        await fence.DeleteAsync(
            new KvRange(KvRange.Prefix($"{StandbyKeys.Steps}{_id}/").End, all.End), cancellationToken);
    }

    public async Task SaveAsync(AppliedSteps applied, CancellationToken cancellationToken)
    {
        await fence.CommitAsync(
            [StandbyKeys.Row(StandbyKeys.Applied, StandbyRecords.Write(applied))], cancellationToken);
        Applied = applied;
    }

    public Task<Exception> NoteLostHeaderAsync(CancellationToken cancellationToken) =>
        NoteAsync(_reader.LostHeader(Applied.Number + 1), cancellationToken);

    /// <summary>Null = the first step alone is too large for the memory.</summary>
    private async Task<ReadSteps?> MergeAsync(long first, long last, CancellationToken cancellationToken)
    {
        var merged = new MergedSteps();
        List<StepBlock> blocks = [];
        StepHeader? newest = null;
        long through = 0;
        long bytes = 0;
        try
        {
            await foreach (StepPart part in _reader.ReadAsync(first, last, cancellationToken))
            {
                bytes += part.Bytes;
                if (bytes > options.MergeBytes)
                {
                    break;
                }

                if (part.Header is not { } header)
                {
                    blocks.Add(part.Block!);
                    continue;
                }

                blocks.ForEach(merged.Add);
                blocks.Clear();
                newest = newest?.Time > header.Time ? header with { Time = newest.Time } : header;
                through = part.Number;
            }
        }
        catch (UnusableStepException step) when (step.Number > first)
        {
            // The steps before it are applied first.
        }

        return newest is null ? null : new ReadSteps(merged.ToBlocks().ToAsyncEnumerable(), through, newest);
    }

    private async Task<ReadSteps> ReadLargeAsync(long number, CancellationToken cancellationToken)
    {
        if (Applied.IsConsistent())
        {
            // A step that cannot be read whole is not begun, so the one before it can still be promoted.
            await _reader.ReadAsync(number, number, cancellationToken).CountAsync(cancellationToken);
        }

        StepHeader header = await StandbyRecords.FindHeaderAsync(standby, _id, number, cancellationToken)
            ?? throw _reader.LostHeader(number);
        IAsyncEnumerable<StepBlock> blocks = _reader.ReadAsync(number, number, cancellationToken)
            .Select(static part => part.Block).OfType<StepBlock>();
        return new ReadSteps(blocks, number, header);
    }

    private async Task WriteAsync(
        IAsyncEnumerable<StepBlock> blocks, long through, StepHeader header, CancellationToken cancellationToken)
    {
        AppliedSteps begun = Applied with
        {
            IsNextBegun = true,
            IsNextCorrupt = false,
            BegunThrough = Math.Max(Applied.BegunThrough, through),
            Time = header.Time > Applied.Time ? header.Time : Applied.Time,
        };
        await SaveAsync(begun, cancellationToken);
        await using (var writes = new WriteWindow(WriteWindow.NewLine(), options.Clock))
        {
            await foreach (StepBlock block in blocks)
            {
                Task write = fence.WriteAsync(ChangesOfAsync(block, cancellationToken), cancellationToken);
                await writes.AddAsync(write, Math.Max(options.BlockBytes, block.Rows.Sum(Backup.RowCodec.BytesOf)));
            }

            await writes.DrainAsync();
        }

        // An earlier process may have merged more steps, and written some of their rows.
        AppliedSteps next =
            begun with { Number = through, IsNextBegun = through < begun.BegunThrough, IsWhole = header.IsWhole };
        if (!next.IsNextBegun && header.Checked is { } range
            && await DigestAsync(range, cancellationToken) != header.Digest)
        {
            options.Log(
                $"keys from {Text.ByteText.Format(range.Start)} on differ from the primary's, and are sent again");
            next = next with { MismatchCount = next.MismatchCount + 1, Mismatch = range };
        }

        await SaveAsync(next, cancellationToken);
    }

    private async Task<Exception> NoteAsync(UnusableStepException step, CancellationToken cancellationToken)
    {
        string obstacle = await _reader.DescribeAsync(step, Applied, cancellationToken);

        // It fails if a process has taken over, which deletes chunks too.
        await SaveAsync(Applied with { IsNextCorrupt = step.IsCorrupt, Obstacle = obstacle }, cancellationToken);
        await StandbyState.ReportAsync(standby, options, cancellationToken);
        return step.IsCorrupt
            ? RecoveryException.Failure($"{step.Message}; {Applied.DescribeWaysOut()}")
            : new KvException(obstacle);
    }

    private IAsyncEnumerable<KvViewRow> ChangesOfAsync(StepBlock block, CancellationToken cancellationToken)
    {
        // An expired row is a delete, or the key would keep its older value.
        DateTimeOffset now = options.Clock.GetUtcNow();
        IAsyncEnumerable<KvViewRow> rows = block.Rows
            .Select(row => row.Expires <= now ? new KvViewRow { Key = row.Key } : row).ToAsyncEnumerable();
        return block.Range is not { } range
            ? rows
            : RowDiff.PairAsync(standby.ScanAsync(range, keysOnly: false, cancellationToken), rows)
                .Where(static pair => !RowDiff.AreEqual(pair.Old, pair.New))
                .Select(static pair => pair.New);
    }

    private async Task<uint> DigestAsync(StoredRange checkedRange, CancellationToken cancellationToken)
    {
        var digest = new RangeDigest();
        foreach (KvRange range in StandbyKeys.Outside(checkedRange.ToInterval()))
        {
            await foreach (KvViewRow row in standby.ScanAsync(range, keysOnly: false, cancellationToken))
            {
                digest.Add(row);
            }
        }

        return digest.Value;
    }

    private sealed record ReadSteps(IAsyncEnumerable<StepBlock> Blocks, long Through, StepHeader Header);
}
