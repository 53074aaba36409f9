// Owns the writing of steps to their keys. A step is applied whole, and before the next: it is noted as begun before
// its first row, and applying it again gives the same keys (Standby law).
using System.Runtime.CompilerServices;
using Kv.Base;
using Kv.Client;
using Kv.Ctl.Backup;
using Kv.Ctl.Transfer;

namespace Kv.Ctl.Standby;

internal sealed class StepApplier(IStandby standby, Fence fence, StandbyState state, StandbyOptions options)
{
    private readonly string _id = state.Role.Id;

    public AppliedSteps Applied { get; private set; } = state.Applied;

    /// <summary>Null = the standby has no further step whole.</summary>
    public Task<StepHeader?> FindNextAsync(CancellationToken cancellationToken) =>
        StandbyRecords.FindHeaderAsync(standby, _id, Applied.Number + 1, cancellationToken);

    public async Task ApplyAsync(StepHeader header, CancellationToken cancellationToken)
    {
        long number = Applied.Number + 1;
        if (Applied.IsConsistent())
        {
            // A step that cannot be read whole is not begun, so the one before it can still be promoted.
            await ReadAsync(number, header, cancellationToken).CountAsync(cancellationToken);
        }

        DateTimeOffset time = header.Time > Applied.Time ? header.Time : Applied.Time;
        await SaveAsync(Applied with { IsNextBegun = true, IsNextCorrupt = false, Time = time }, cancellationToken);
        await using (var writes = new WriteWindow(WriteWindow.NewLine(), options.Clock))
        {
            await foreach (StepBlock block in ReadAsync(number, header, cancellationToken))
            {
                Task write = fence.WriteAsync(ChangesOfAsync(block, cancellationToken), cancellationToken);
                await writes.AddAsync(write, Math.Max(options.BlockBytes, block.Rows.Sum(Backup.RowCodec.BytesOf)));
            }

            await writes.DrainAsync();
        }

        AppliedSteps next = Applied with { Number = number, IsNextBegun = false, IsWhole = header.IsWhole };
        if (header.Checked is { } range && await DigestAsync(range, cancellationToken) != header.Digest)
        {
            options.Log(
                $"keys from {Text.ByteText.Format(range.Start)} on differ from the primary's, and are sent again");
            next = next with { MismatchCount = next.MismatchCount + 1, Mismatch = range };
        }

        await SaveAsync(next, cancellationToken);
        await fence.DeleteAsync(KvRange.Prefix(StandbyKeys.Step(_id, number)), cancellationToken);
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

    private async IAsyncEnumerable<StepBlock> ReadAsync(
        long number, StepHeader header, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var block = new MemoryStream();
        for (long index = 0; index < header.ChunkCount; index++)
        {
            string key = StandbyKeys.Chunk(_id, number, index);
            if (await standby.GetAsync(key, cancellationToken) is not [var goesOn, ..] chunk)
            {
                throw await NoteCorruptAsync(key, "it is missing", cancellationToken);
            }

            block.Write(chunk.AsSpan(1));
            if (goesOn == 0)
            {
                yield return await DecodeAsync(key, block.ToArray(), cancellationToken);
                block.SetLength(0);
            }
            else if (goesOn != 1 || index == header.ChunkCount - 1)
            {
                throw await NoteCorruptAsync(key, "its first byte is wrong", cancellationToken);
            }
        }
    }

    private async Task<StepBlock> DecodeAsync(string key, byte[] block, CancellationToken cancellationToken)
    {
        try
        {
            return StepBlock.Decode(block);
        }
        catch (MalformedDataException e)
        {
            throw await NoteCorruptAsync(key, e.Message, cancellationToken);
        }
    }

    public Task<RecoveryException> NoteLostHeaderAsync(CancellationToken cancellationToken) => NoteCorruptAsync(
        StandbyKeys.Header(_id, Applied.Number + 1), "it is missing or corrupt", cancellationToken);

    private async Task<RecoveryException> NoteCorruptAsync(string key, string why, CancellationToken cancellationToken)
    {
        // It fails if a process has taken over, which deletes chunks too.
        await SaveAsync(Applied with { IsNextCorrupt = true }, cancellationToken);
        return RecoveryException.Failure($"the standby's key {key} cannot be read: {why}; {Applied.DescribeWaysOut()}");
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
}
