using System.Runtime.CompilerServices;
using System.Text;
using Kv.Base;
using Kv.Client;

namespace Kv.Recovery.Standby;

/// <summary>A block of a step, or the header that follows its last block.</summary>
internal readonly record struct StepPart(long Number, int Bytes, StepBlock? Block, StepHeader? Header);

/// <summary>The steps up to a time.</summary>
/// <param name="Last">The number of the last of them, or of the last applied step.</param>
/// <param name="Time">The primary's moment after that step.</param>
/// <param name="Next">The header after it; null = there is none.</param>
internal readonly record struct DueSteps(long Last, DateTimeOffset Time, StepHeader? Next);

/// <summary>A step is corrupt, or has a row beyond the standby's limits.</summary>
internal sealed class UnusableStepException(long number, bool isCorrupt, string message) : Exception(message)
{
    public long Number => number;

    public bool IsCorrupt => isCorrupt;
}

/// <summary>Reads the steps that wait in a standby, many in one request.</summary>
internal sealed class StepReader(IStandby standby, string id)
{
    private const int HeadersAtOnceMax = 1_024;

    /// <summary>The first copy and a step that is begun are due at any time, since no state lies within them.</summary>
    /// <param name="applied">The steps begin after these.</param>
    /// <param name="until">Null = all steps are due.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<DueSteps> FindDueAsync(
        AppliedSteps applied, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        long begun = applied.IsNextBegun ? Math.Max(applied.BegunThrough, applied.Number + 1) : 0;
        var due = new DueSteps(applied.Number, applied.Time, Next: null);
        bool isWhole = applied.IsWhole;
        for (int count = 2; ; count = Math.Min(4 * count, HeadersAtOnceMax))
        {
            string[] keys = [.. Enumerable.Range(1, count).Select(ahead => StandbyKeys.Header(id, due.Last + ahead))];
            foreach (byte[]? value in await standby.GetManyAsync(keys, cancellationToken))
            {
                StepHeader? header = StandbyRecords.ParseHeader(value);
                if (header is null || (header.Time > until && isWhole && due.Last >= begun))
                {
                    return due with { Next = header };
                }

                due = new DueSteps(due.Last + 1, header.Time > due.Time ? header.Time : due.Time, Next: null);
                isWhole = header.IsWhole;
            }
        }
    }

    /// <summary>Reads steps that were sent whole, in order.</summary>
    /// <exception cref="UnusableStepException">The steps before that one were returned whole.</exception>
    public async IAsyncEnumerable<StepPart> ReadAsync(
        long first, long last, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var block = new MemoryStream();
        (long number, long index) = (first, 0);
        KvRange steps = StandbyKeys.StepRange(id, first, last);
        await foreach (KvViewRow row in standby.ScanAsync(steps, keysOnly: false, cancellationToken))
        {
            string key = Encoding.UTF8.GetString(row.Key.Span);
            ReadOnlyMemory<byte> value = row.Value!.Value;
            if (key == StandbyKeys.Header(id, number))
            {
                StepHeader header = StandbyRecords.ParseHeader(value.ToArray()) ?? throw LostHeader(number);
                RequireAllChunks(number, header, index, isInBlock: block.Length > 0);
                yield return new StepPart(number++, value.Length, Block: null, header);
                index = 0;
                continue;
            }

            if (key != StandbyKeys.Chunk(id, number, index))
            {
                throw key.StartsWith(StandbyKeys.Step(id, number), StringComparison.Ordinal)
                    ? Corrupt(number, StandbyKeys.Chunk(id, number, index), "it is missing")
                    : LostHeader(number);
            }

            if (value.Span is not [0, ..] and not [1, _, ..])
            {
                throw Corrupt(number, key, "its first byte is wrong");
            }

            index++;
            block.Write(value.Span[1..]);
            if (value.Span[0] == 0)
            {
                yield return new StepPart(number, (int)block.Length, Decode(number, key, block), Header: null);
                block.SetLength(0);
            }
        }

        if (number <= last)
        {
            throw LostHeader(number);
        }
    }

    public UnusableStepException LostHeader(long number) =>
        Corrupt(number, StandbyKeys.Header(id, number), "it is missing or corrupt");

    /// <summary>What is wrong with a waiting step, and the last moment that a promotion can reach.</summary>
    public async Task<string> DescribeAsync(
        UnusableStepException step, AppliedSteps applied, CancellationToken cancellationToken)
    {
        StepHeader? before = step.Number == applied.Number + 1
            ? new StepHeader(applied.Time, ChunkCount: 0, applied.IsConsistent())
            : await StandbyRecords.FindHeaderAsync(standby, id, step.Number - 1, cancellationToken);
        return before is { IsWhole: true }
            ? $"{step.Message}; 'kvctl standby promote --at {PromotionPlan.Format(before.Time)}' stops before it"
            : step.Message;
    }

    private static UnusableStepException Corrupt(long number, string key, string why) =>
        new(number, isCorrupt: true, $"the standby's key {key} cannot be read: {why}");

    private void RequireAllChunks(long number, StepHeader header, long chunkCount, bool isInBlock)
    {
        if (chunkCount != header.ChunkCount)
        {
            throw Corrupt(number, StandbyKeys.Chunk(id, number, chunkCount), "it is missing");
        }

        if (isInBlock)
        {
            throw Corrupt(number, StandbyKeys.Chunk(id, number, chunkCount - 1), "its first byte is wrong");
        }
    }

    private StepBlock Decode(long number, string key, MemoryStream bytes)
    {
        StepBlock block;
        try
        {
            block = StepBlock.Decode(bytes.ToArray());
        }
        catch (MalformedDataException e)
        {
            throw Corrupt(number, key, e.Message);
        }

        RowLimits limits = standby.Limits;
        foreach (KvViewRow row in block.Rows)
        {
            if (row.Value is { } value && limits.Lack(row.Key.Length, value.Length) is { } lack)
            {
                throw new UnusableStepException(
                    number, isCorrupt: false, $"step {number} has a row for which the standby's stores need {lack}");
            }
        }

        return block;
    }
}
