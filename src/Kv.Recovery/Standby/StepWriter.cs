using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Standby;

/// <summary>
/// Reads rows from a view, and writes them into the chunks of one step. A chunk is one byte that says whether its block
/// goes on in the next chunk, and then bytes of that block.
/// </summary>
internal sealed class StepWriter(
    ViewReader view, IStandby standby, Fence fence, StandbyRole role, long number, StandbyOptions options)
    : IAsyncDisposable
{
    private const int RowsMax = 900;

    private readonly WriteWindow _writes = new(WriteWindow.NewLine(), options.Clock);
    private List<KvViewRow> _rows = [];
    private List<KvViewRow> _sequences = [];
    private int _blockBytes;
    private long _uncheckedBytes;

    public long ChunkCount { get; private set; }

    /// <summary>Gets each row that is read.</summary>
    public Action<ViewRow>? OnRow { get; init; }

    private bool IsBlockFull => _rows.Count >= RowsMax || _blockBytes >= options.BlockBytes;

    /// <summary>
    /// The row as the standby is to hold it: without its sequence, and without a value if it is a lock.
    /// </summary>
    public static KvViewRow ValueOf(ViewRow read, DateTimeOffset now)
    {
        KvViewRow row = LeasedRows.AsDataUnlessLock(ViewReader.Convert(read), now);
        return row.Lease is null && row.Value is not null
            ? new KvViewRow { Key = row.Key, Value = row.Value, Expires = row.Expires }
            : new KvViewRow { Key = row.Key };
    }

    public async Task WriteAsync(ChangeMarks marks, CancellationToken cancellationToken)
    {
        await WriteKeysAsync(marks.Keys, cancellationToken);
        await WriteRangesAsync(marks.Ranges.SelectMany(StandbyKeys.Outside), long.MaxValue, cancellationToken);
    }

    private async Task WriteKeysAsync(IEnumerable<ByteString> keys, CancellationToken cancellationToken)
    {
        IEnumerable<ByteString> copied = keys.Where(static key => !StandbyKeys.IsOwn(key.Span));
        await foreach (ViewRow row in StepSource.ReadKeysAsync(view, copied, cancellationToken))
        {
            Add(Take(row));
            if (IsBlockFull)
            {
                await FlushAsync(range: null, cancellationToken);
            }
        }

        await FlushAsync(range: null, cancellationToken);
    }

    /// <summary>Returns the first key that was left out for <paramref name="bytesMax"/>; null = none was.</summary>
    public async Task<byte[]?> WriteRangesAsync(
        IEnumerable<KvRange> ranges, long bytesMax, CancellationToken cancellationToken)
    {
        long bytes = 0;
        foreach (KvRange range in ranges)
        {
            KvBytes start = range.Start;
            await foreach ((_, ViewRow read) in view.ReadRangeAsync(range, sequences: true, cancellationToken))
            {
                if (IsBlockFull || _sequences.Count >= RowsMax)
                {
                    await FlushAsync(new KvRange(start, read.Key.Memory), cancellationToken);
                    start = read.Key.Memory;
                    if (bytes >= bytesMax)
                    {
                        return start.ToArray();
                    }
                }

                bytes += read.Key.Length + read.Value.Length;
                if (Take(read) is { Value: not null } row)
                {
                    Add(row);
                }
            }

            await FlushAsync(new KvRange(start, range.End), cancellationToken);
        }

        return null;
    }

    /// <summary>Returns when all chunks are committed, and all sequences are raised.</summary>
    public Task FinishAsync() => _writes.DrainAsync();

    public ValueTask DisposeAsync() => _writes.DisposeAsync();

    /// <summary>
    /// Sequences are raised beyond the primary's now, and not when the step is applied. So the numbers that a promotion
    /// loses are not handed out again.
    /// </summary>
    private KvViewRow Take(ViewRow read)
    {
        OnRow?.Invoke(read);
        if (read.Sequence > 0)
        {
            long next = read.Sequence + Math.Min(role.SequenceAdvance, long.MaxValue - read.Sequence);
            _sequences.Add(new KvViewRow { Key = read.Key.Memory, Sequence = next });
        }

        return ValueOf(read, options.Clock.GetUtcNow());
    }

    private void Add(KvViewRow row)
    {
        _rows.Add(row);
        _blockBytes += RowCodec.BytesOf(row);
    }

    private async Task FlushAsync(KvRange? range, CancellationToken cancellationToken)
    {
        if (_sequences.Count > 0)
        {
            await _writes.AddAsync(standby.RaiseSequencesAsync(_sequences, cancellationToken), options.BlockBytes);
            _sequences = [];
        }

        if (range is null && _rows.Count == 0)
        {
            return;
        }

        byte[] block = new StepBlock(range, _rows).Encode();
        _rows = [];
        _blockBytes = 0;
        _uncheckedBytes += block.Length;
        if (_uncheckedBytes >= options.CopyBytes)
        {
            _uncheckedBytes = 0;
            await options.WaitForSpaceAsync(standby, cancellationToken);
        }

        int pieceBytes = Math.Min(options.ChunkBytes, standby.Limits.ValueBytes) - 1;
        for (int offset = 0; offset < block.Length; offset += pieceBytes)
        {
            int end = Math.Min(block.Length, offset + pieceBytes);
            byte[] chunk = [end < block.Length ? (byte)1 : (byte)0, .. block.AsSpan(offset..end)];
            string key = StandbyKeys.Chunk(role.Id, number, ChunkCount++);
            await _writes.AddAsync(fence.CommitAsync([StandbyKeys.Row(key, chunk)], cancellationToken), chunk.Length);
        }
    }
}
