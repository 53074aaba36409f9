using System.Globalization;
using System.Threading.Channels;
using Kv.Base;
using Kv.Client;
using Kv.Ctl.Data;
using Kv.Ctl.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Imports the rows of a file: many batches at a time, lines of one key in their order, a checkpoint that never claims
/// more than was acknowledged. Bad lines are counted and passed over; a put that fails for any other reason stops the
/// import. A dry run only reads and counts. One run each.
/// </summary>
internal sealed class ImportRunner : IDisposable
{
    /// <summary>
    /// Lines waiting for each of the concurrent writes; bounds what a stop or a crash leaves to do again.
    /// </summary>
    private const int LinesPerWorkerMax = 128;

    private const int BatchBytesTarget = 128 * 1024;

    /// <summary>
    /// Lines between the oldest that is not acknowledged and the newest read: bounds memory when one key is slow.
    /// </summary>
    private const int WindowLinesMax = 64 * 1024;

    /// <summary>A checkpoint may be kept behind every so many lines.</summary>
    private const int LinesPerMark = 256;

    /// <summary>
    /// A put whose outcome is not known is put again, as a new write: the line's key shall have the line's value either
    /// way.
    /// </summary>
    private const int AttemptsMax = 5;

    private readonly IKvData _data;
    private readonly ImportOptions _options;
    private readonly TransferCounters _counters;
    private readonly TextWriter _messages;
    private readonly TimeProvider _clock;
    private readonly ImportWindow _window = new(WindowLinesMax);
    private readonly ByteWindow _line = WriteWindow.NewLine();

    /// <summary>Wakes the reader when a write has ended.</summary>
    private readonly Channel<bool> _written = Channel.CreateBounded<bool>(1);

    private readonly Lock _lock = new();
    private Exception? _failure;
    private long _failedLine;
    private long _badCount;
    private long _unreadableCount;
    private long _importedCount;
    private long _importedBefore;
    private long _expiredCount;
    private long _nextSave;

    public ImportRunner(
        IKvData data, ImportOptions options, TransferCounters counters, TextWriter messages, TimeProvider clock)
    {
        Invariant.Require(options.Concurrency > 0);
        _data = data;
        _options = options;
        _counters = counters;
        _messages = messages;
        _clock = clock;
    }

    public async Task<ImportSummary> RunAsync(Stream input, CancellationToken cancellationToken)
    {
        using RowReader reader = await OpenAsync(input, cancellationToken);
        long resumedLine = await SkipDoneAsync(reader, cancellationToken);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Channel<ImportLine>[] queues = Enumerable.Range(0, _options.Concurrency)
            .Select(_ => Channel.CreateBounded<ImportLine>(LinesPerWorkerMax)).ToArray();
        Task[] workers = queues.Select(queue => PutAllAsync(queue.Reader, stop)).ToArray();
        try
        {
            await ReadAllAsync(reader, queues, stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // By the caller or after a failure; either is told below.
        }
        finally
        {
            foreach (Channel<ImportLine> queue in queues)
            {
                queue.Writer.Complete();
            }

            await Task.WhenAll(workers);
            SaveCheckpoint();
        }

        if (_failure is not null)
        {
            throw Stopped(_failure);
        }

        if (cancellationToken.IsCancellationRequested)
        {
            throw new CtlException(
                ExitCode.Interrupted,
                _options.IsDryRun
                    ? $"the dry run was stopped after {_importedCount} good lines; nothing was imported"
                    : $"the import was stopped after {_importedCount} acknowledged lines; {HowToGoOn}");
        }

        return new ImportSummary(_importedCount, resumedLine, _badCount) { ExpiredCount = _expiredCount };
    }

    public void Dispose() => _window.Dispose();

    // What is worth nothing unless it is whole is read to its end before a row is put, where it can be read twice.
    private async ValueTask<RowReader> OpenAsync(Stream input, CancellationToken cancellationToken)
    {
        long start = input.CanSeek ? input.Position : 0;
        RowReader reader =
            await RowReader.OpenAsync(input, _options.InputName, _options.Notation, cancellationToken);
        if (!input.CanSeek || reader.IsPlainLines)
        {
            return reader;
        }

        using (reader)
        {
            await reader.CheckWholeAsync(cancellationToken);
        }

        input.Position = start;
        return await RowReader.OpenAsync(input, _options.InputName, _options.Notation, cancellationToken);
    }

    private async ValueTask<long> SkipDoneAsync(RowReader reader, CancellationToken cancellationToken)
    {
        if (_options.CheckpointPath is not { } path || ImportCheckpoint.Load(path) is not { } checkpoint)
        {
            return 0;
        }

        if (!await reader.SkipAsync(checkpoint, cancellationToken))
        {
            throw CtlException.Failure(
                $"{_options.InputName} is not the input that checkpoint {path} was kept for: its first "
                    + $"{checkpoint.Offset} bytes differ; "
                + "name that input, or remove the checkpoint to import from the start");
        }

        _badCount = checkpoint.BadCount;
        _unreadableCount = checkpoint.BadCount;
        _importedBefore = checkpoint.ImportedCount;
        return checkpoint.Line;
    }

    private async Task ReadAllAsync(
        RowReader reader, Channel<ImportLine>[] queues, CancellationToken cancellationToken)
    {
        long linesSinceMark = 0;
        while (await reader.ReadAsync(cancellationToken) is { } line)
        {
            while (reader.Warnings.TryDequeue(out string? warning))
            {
                Tell(warning);
            }

            if (!line.IsWhole)
            {
                // The text ends within it. What is known now holds up to the line before; this one may yet go on.
                Mark(reader);
                await TakeLineAsync(line, queues, cancellationToken);
                return;
            }

            await TakeLineAsync(line, queues, cancellationToken);
            _counters.MoveTo(reader.InputOffset);
            if (++linesSinceMark >= LinesPerMark)
            {
                linesSinceMark = 0;
                Mark(reader);
                if (_clock.GetTimestamp() >= _nextSave)
                {
                    SaveCheckpoint();
                }
            }
        }

        Mark(reader);
    }

    private async ValueTask TakeLineAsync(
        InputRow line, Channel<ImportLine>[] queues, CancellationToken cancellationToken)
    {
        if (line.Row is not { } row)
        {
            if (line.Error is { } error)
            {
                CountUnreadable(line.Line, error);
            }

            return;
        }

        TimeSpan? timeLeft = row.Expires - _clock.GetUtcNow();
        if (WhyBad(row, timeLeft) is { } reason)
        {
            CountUnreadable(line.Line, reason);
            return;
        }

        if (timeLeft <= TimeSpan.Zero && row.Sequence is null)
        {
            Interlocked.Increment(ref _expiredCount);
            return;
        }

        if (_options.IsDryRun)
        {
            _counters.AddRow(row.Key.Length + row.Value.Length);
            _importedCount++;
            return;
        }

        var taken = new ImportLine(line.Number, line.Line, row);
        while (!_line.HasRoom)
        {
            await _written.Reader.ReadAsync(cancellationToken);
        }

        _line.Add(taken.Bytes);
        await _window.BeginAsync(line.Number, cancellationToken);

        // Lines of one key wait in one queue, so that the last of them wins.
        uint queue = Crc32C.Compute(row.Key.Span) % (uint)queues.Length;
        await queues[queue].Writer.WriteAsync(taken, cancellationToken);
    }

    /// <summary>What the client would reject, so that a dry run finds it too.</summary>
    private string? WhyBad(KeyValueRow row, TimeSpan? timeLeft) => row.Value.Length > _data.ValueBytesMax
        ? $"the value has {row.Value.Length} bytes, more than {_data.ValueBytesMax}"
        : timeLeft > RemainingTtl.Max ? "\"expires\" is more than 100 years from now" : null;

    /// <summary>What has gathered during one write becomes the next batch.</summary>
    private async Task PutAllAsync(ChannelReader<ImportLine> lines, CancellationTokenSource stop)
    {
        await foreach (ImportLine first in lines.ReadAllAsync(CancellationToken.None))
        {
            List<ImportLine> batch = first.FitsBatch ? TakeBatch(first, lines) : [first];
            var began = Instant.Now(_clock);
            await PutLinesAsync(batch, stop);
            _line.Complete(batch.Sum(static line => line.Bytes), Instant.Now(_clock).MsSince(began));
            _written.Writer.TryWrite(true);
        }
    }

    private static List<ImportLine> TakeBatch(ImportLine first, ChannelReader<ImportLine> waiting)
    {
        List<ImportLine> batch = [first];
        int bytes = first.Bytes;
        while (bytes < BatchBytesTarget && batch.Count < LinesPerWorkerMax)
        {
            if (!waiting.TryPeek(out ImportLine next) || !next.FitsBatch)
            {
                break;
            }

            waiting.TryRead(out _);
            batch.Add(next);
            bytes += next.Bytes;
        }

        return batch;
    }

    private async Task PutLinesAsync(List<ImportLine> lines, CancellationTokenSource stop)
    {
        if (stop.IsCancellationRequested)
        {
            return;
        }

        try
        {
            await (lines is [ImportLine only]
                ? PutAsync(only.Row, stop.Token)
                : _data.PutManyAsync(lines.Select(static line => line.Row), stop.Token));
            Interlocked.Add(ref _importedCount, lines.Count);
            foreach (ImportLine line in lines)
            {
                _counters.AddRow(line.Bytes);
                _window.End(line.Number, isImported: true);
            }
        }
        catch (KvException) when (lines.Count > 1)
        {
            // Single puts show which line fails, and why.
            foreach (ImportLine line in lines)
            {
                await PutLinesAsync([line], stop);
            }
        }
        catch (KvInvalidRequestException cause)
        {
            CountBad(lines[0].Line, cause.Message);
            _window.End(lines[0].Number, isImported: false);
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            // Cancelled, or a second failure. Not acknowledged: the line stays open, and no checkpoint passes it.
        }
        catch (Exception cause)
        {
            lock (_lock)
            {
                _failure ??= cause;
                _failedLine = _failedLine == 0 ? lines[0].Line : _failedLine;
            }

            await stop.CancelAsync();
        }
    }

    private async ValueTask PutAsync(KeyValueRow row, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            long importedBefore = Interlocked.Read(ref _importedCount);
            try
            {
                await PutValueAsync(row, cancellationToken);
                if (row.Sequence is { } next
                    && next - await _data.GetSequenceAsync(row.Key, cancellationToken) is > 0 and var missing)
                {
                    // Never back: no number is handed out twice.
                    await _data.NextSequenceAsync(row.Key, missing, cancellationToken);
                }

                return;
            }
            catch (KvUndeterminedException) when (attempt < AttemptsMax && !cancellationToken.IsCancellationRequested)
            {
            }
            catch (KvTimeoutException) when (Interlocked.Read(ref _importedCount) > importedBefore)
            {
                // The cluster takes other rows of this import, which may use up the user's rate limit.
            }
        }
    }

    private async ValueTask PutValueAsync(KeyValueRow row, CancellationToken cancellationToken)
    {
        if (row.IsAbsent)
        {
            return;
        }

        if (row.Expires is not { } end)
        {
            await _data.PutAsync(row.Key, row.Value, cancellationToken);
        }
        else if (end - _clock.GetUtcNow() is { Ticks: > 0 } left)
        {
            await _data.PutExpiringAsync(row.Key, row.Value, RemainingTtl.Capped(left), cancellationToken);
        }
    }

    // Counted by the reader, in order: what a mark says about lines that never began.
    private void CountUnreadable(long number, string reason)
    {
        _unreadableCount++;
        CountBad(number, reason);
    }

    private void Tell(string message)
    {
        lock (_lock)
        {
            _messages.WriteLine(MessageText.OneLine(message));
        }
    }

    private void CountBad(long number, string reason)
    {
        lock (_lock)
        {
            _badCount++;
            if (_badCount <= _options.BadLinesShown)
            {
                _messages.WriteLine(
                    string.Create(
                        CultureInfo.InvariantCulture, $"{_options.InputName}:{number}: {MessageText.OneLine(reason)}"));
            }
            else if (_badCount == _options.BadLinesShown + 1)
            {
                _messages.WriteLine($"{_options.InputName}: further bad lines are counted only");
            }
        }
    }

    private void Mark(RowReader reader)
    {
        if (_options is { CheckpointPath: not null, IsDryRun: false })
        {
            TextPosition position = reader.Position;
            _window.Mark(new ImportCheckpoint(
                position.Number, position.Offset, position.Sha256, _importedBefore, _unreadableCount)
            {
                Notation = reader.Notation,
            });
        }
    }

    private void SaveCheckpoint()
    {
        _nextSave = _clock.GetTimestamp()
            + (long)(_options.CheckpointInterval.TotalSeconds * _clock.TimestampFrequency);
        if (_options.CheckpointPath is { } path && _window.TakeReached() is { } reached)
        {
            try
            {
                reached.Save(path);
            }
            catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
            {
                throw CtlException.Failure(
                    $"the checkpoint {path} cannot be written: {cause.Message}; name another file", cause);
            }
        }
    }

    private CtlException Stopped(Exception cause)
    {
        CtlException known = CtlFailures.Explain(cause);
        return new CtlException(
            known.ExitCode,
            $"the import stopped at line {_failedLine} after {_importedCount} acknowledged lines: {known.Message}; "
                + $"{HowToGoOn}",
            cause);
    }

    private string HowToGoOn => _options.CheckpointPath is { } path
        ? $"run the same command again to resume from checkpoint {path}"
        : "with --resume FILE an import can resume where it stopped";

    private readonly record struct ImportLine(long Number, long Line, KeyValueRow Row)
    {
        public int Bytes => Row.Key.Length + Row.Value.Length;

        public bool FitsBatch => Bytes < BatchBytesTarget && Row is { IsAbsent: false, Sequence: null };
    }
}
