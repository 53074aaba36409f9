// Owns the batches of an import that are in flight, and the checkpoints that wait for them. One caller at a time.
// Invariants: a batch is sent only after the earlier ones that may have one of its keys, so the last row of a key wins.
// A checkpoint is reached only when every batch before it has ended.
using Kv.Base;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Transfer;

internal sealed class ImportWindow : IAsyncDisposable
{
    private const long BatchBytesMax = 128 * 1024;

    /// <summary>So many batches fit on a narrow line.</summary>
    private const int BatchesPerLine = 4;

    private readonly ImportPuts _puts;
    private readonly ByteWindow _line = WriteWindow.NewLine();
    private readonly WriteWindow _writes;
    private readonly Queue<Batch> _open = new();
    private readonly Queue<(long BatchCount, ImportCheckpoint Checkpoint)> _marks = new();
    private ImportCheckpoint? _reached;
    private long _endedCount;
    private long _importedCount;
    private long _rejectedCount;

    public ImportWindow(ImportPuts puts, int concurrency, TimeProvider clock)
    {
        _puts = puts;
        _writes = new WriteWindow(_line, clock) { CountMax = concurrency };
    }

    /// <summary>The size of a batch that suits the line.</summary>
    public long BatchBytes => Math.Min(BatchBytesMax, _line.Limit / BatchesPerLine);

    /// <summary>Returns when there is room for another batch.</summary>
    /// <param name="lines">In key order.</param>
    public Task AddAsync(ImportLine[] lines)
    {
        ForgetEnded();
        ReadOnlyMemory<byte> first = lines[0].Row.Key;
        ReadOnlyMemory<byte> last = lines[^1].Row.Key;
        Task[] earlier = [.. _open.Where(open => open.Overlaps(first, last)).Select(static open => open.Put)];
        var batch = new Batch(first, last, lines.Length, PutAfterAsync(earlier, lines));
        _open.Enqueue(batch);
        return _writes.AddAsync(batch.Put, ImportLine.BytesOf(lines));
    }

    /// <summary>
    /// Notes a checkpoint that holds as soon as every batch so far has ended. Its counts are what is known without the
    /// batches; theirs are added when it is reached.
    /// </summary>
    public void Mark(ImportCheckpoint checkpoint) => _marks.Enqueue((_endedCount + _open.Count, checkpoint));

    /// <summary>The newest mark that holds now; null when there is none since the last call.</summary>
    public ImportCheckpoint? TakeReached()
    {
        ForgetEnded();
        ImportCheckpoint? reached = _reached;
        _reached = null;
        return reached;
    }

    /// <summary>Waits for the batches in flight.</summary>
    public ValueTask DisposeAsync() => _writes.DisposeAsync();

    private async Task<int?> PutAfterAsync(Task[] earlier, ImportLine[] lines)
    {
        await Task.WhenAll(earlier);
        return await _puts.PutAsync(lines);
    }

    private void ForgetEnded()
    {
        PassMarks();
        while (_open.TryPeek(out Batch? oldest) && oldest.RejectedCount is { } rejectedCount)
        {
            _open.Dequeue();
            _endedCount++;
            _importedCount += oldest.LineCount - rejectedCount;
            _rejectedCount += rejectedCount;
            PassMarks();
        }
    }

    private void PassMarks()
    {
        while (_marks.Count > 0 && _marks.Peek().BatchCount == _endedCount)
        {
            ImportCheckpoint mark = _marks.Dequeue().Checkpoint;
            _reached = mark with
            {
                ImportedCount = mark.ImportedCount + _importedCount,
                BadCount = mark.BadCount + _rejectedCount,
            };
        }
    }

    private sealed record Batch(ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> Last, int LineCount, Task<int?> Put)
    {
        /// <summary>Null = a line of it has no outcome.</summary>
        public int? RejectedCount => Put is { IsCompletedSuccessfully: true, Result: var count } ? count : null;

        public bool Overlaps(ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> last) =>
            first.Span.SequenceCompareTo(Last.Span) <= 0 && First.Span.SequenceCompareTo(last.Span) <= 0;
    }
}
