using Kv.Base;
using Kv.Recovery.Data;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Imports the rows of a file in sorted runs, with a checkpoint that never claims more than was acknowledged. Bad lines
/// are counted and passed over; a put that fails for any other reason stops the import. A dry run only reads and
/// counts. One run each.
/// </summary>
internal sealed class ImportRunner : IDisposable
{
    /// <summary>Ctrl-C also ends the program that writes a pipe, whose half line may come before the signal.</summary>
    private static readonly TimeSpan SignalPatience = TimeSpan.FromMilliseconds(250);

    private readonly IKvData _data;
    private readonly ImportOptions _options;
    private readonly TransferCounters _counters;
    private readonly ImportMessages _messages;
    private readonly TimeProvider _clock;
    private readonly CancellationTokenSource _stop = new();
    private readonly ImportPuts _puts;
    private readonly ImportWindow _window;
    private readonly ImportedKeys _imported = new();

    /// <summary>The runs take turns with them: one is read while the other is written.</summary>
    private readonly RunRows[] _rows = [new(), new()];
    private ImportRun _run;
    private long _runNumber;

    /// <summary>Writes the run before. Until it ends, nothing else uses the window or the checkpoint's file.</summary>
    private Task _writing = Task.CompletedTask;
    private long _unreadableCount;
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
        _messages = new ImportMessages(options, messages);
        _clock = clock;
        _puts = new ImportPuts(data, counters, _messages, clock, _stop);
        _window = new ImportWindow(_puts, options.Concurrency, clock);
        _run = new ImportRun(ImportRun.FirstBytes, _rows[0]);
    }

    public async Task<ImportSummary> RunAsync(Stream input, CancellationToken cancellationToken)
    {
        using RowReader reader = await OpenAsync(input, cancellationToken);
        long resumedLine = await SkipDoneAsync(reader, cancellationToken);
        await using CancellationTokenRegistration link = cancellationToken.Register(_stop.Cancel);
        try
        {
            await ReadAllAsync(reader, isPipe: !input.CanSeek);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // By the caller or after a failure; either is told below.
        }
        finally
        {
            await FinishAsync();
        }

        if (_puts.Failure is (Exception cause, long line))
        {
            throw Stopped(cause, line);
        }

        if (cancellationToken.IsCancellationRequested)
        {
            throw new CtlException(
                ExitCode.Interrupted,
                _options.IsDryRun
                    ? $"the dry run was stopped after {_counters.Rows} good lines; nothing was imported"
                    : $"the import was stopped after {_counters.Rows} acknowledged lines; {HowToGoOn}");
        }

        return new ImportSummary(_counters.Rows, resumedLine, _messages.BadCount) { ExpiredCount = _expiredCount };
    }

    public void Dispose()
    {
        Invariant.Require(_writing.IsCompleted);
        _stop.Dispose();
        Array.ForEach(_rows, static rows => rows.Dispose());
    }

    // What is worth nothing unless it is whole is read to its end before a row is put, where it can be read twice.
    private async ValueTask<RowReader> OpenAsync(Stream input, CancellationToken cancellationToken)
    {
        long start = input.CanSeek ? input.Position : 0;
        RowReader reader = await RowReader.OpenAsync(input, _options, cancellationToken);
        if (!input.CanSeek || reader.IsPlainLines)
        {
            return reader;
        }

        using (reader)
        {
            await reader.CheckWholeAsync(cancellationToken);
        }

        input.Position = start;
        return await RowReader.OpenAsync(input, _options, cancellationToken);
    }

    private async ValueTask<long> SkipDoneAsync(RowReader reader, CancellationToken cancellationToken)
    {
        if (_options.CheckpointPath is not { } path || ImportCheckpoint.Load(path) is not { } checkpoint)
        {
            return 0;
        }

        if (!await reader.SkipAsync(checkpoint, NoteImported, cancellationToken))
        {
            throw CtlException.Failure(
                $"{_options.InputName} is not the input that checkpoint {path} was kept for: its first "
                    + $"{checkpoint.Offset} bytes differ; "
                + "name that input, or remove the checkpoint to import from the start");
        }

        _messages.BadCount = checkpoint.BadCount;
        _unreadableCount = checkpoint.BadCount;
        _importedBefore = checkpoint.ImportedCount;
        return checkpoint.Line;
    }

    private async Task ReadAllAsync(RowReader reader, bool isPipe)
    {
        while (await (isPipe ? ReadPipeAsync(reader) : reader.ReadAsync(_stop.Token)) is { } line)
        {
            while (reader.Warnings.TryDequeue(out string? warning))
            {
                _messages.Warn(warning);
            }

            if (!line.IsWhole)
            {
                // The text ends within it. What is known now holds up to the line before; this one may yet go on.
                await EndRunAsync(reader);
                await Task.Delay(isPipe ? SignalPatience : TimeSpan.Zero, _clock, _stop.Token);
                Take(line);
                return;
            }

            Take(line);
            if (_run.IsFull || (isPipe && _writing.IsCompleted))
            {
                await EndRunAsync(reader);
            }
        }

        await EndRunAsync(reader);
    }

    /// <summary>A pipe may stay silent for long, so its rows wait only for the run before.</summary>
    private async ValueTask<InputRow?> ReadPipeAsync(RowReader reader)
    {
        ValueTask<InputRow?> read = reader.ReadAsync(_stop.Token);
        if (read.IsCompleted || _run.Count == 0)
        {
            return await read;
        }

        Task<InputRow?> waiting = read.AsTask();
        if (await Task.WhenAny(waiting, _writing) != waiting)
        {
            // A reader that is in a read has no position, so these rows get the mark of a later run.
            await HandOverAsync(endOffset: null, mark: null);
        }

        return await waiting;
    }

    private void Take(InputRow line)
    {
        TimeSpan? timeLeft = line.Row?.Expires is { } end ? end - _clock.GetUtcNow() : null;
        if (line.Row is not { } row)
        {
            Skip(line, line.Error);
        }
        else if (WhyBad(row, timeLeft) is { } reason)
        {
            Skip(line, reason);
        }
        else if (timeLeft <= TimeSpan.Zero && row is { Sequence: null, Condition: null }
            && !_imported.Contains(row.Key.Span))
        {
            _expiredCount++;
            _run.Skip();
        }
        else if (_options.IsDryRun)
        {
            _counters.AddRow(row.Key.Length + row.Value.Length);
            _run.Skip();
        }
        else
        {
            // A row with only a sequence has no value that could expire.
            row = row is { IsAbsent: true, Condition: null } ? row with { Expires = null } : row;
            _run.Add(new ImportLine(line.Line, timeLeft <= TimeSpan.Zero ? AfterExpiry(row) : row));
            NoteImported(row);
        }
    }

    /// <summary>
    /// A sequence outlives its key's value. The value goes that an earlier row has put, or that a condition names.
    /// </summary>
    private KeyValueRow AfterExpiry(KeyValueRow row) => row with
    {
        Value = default,
        IsAbsent = true,
        Expires = row.Condition is not null || _imported.Contains(row.Key.Span) ? row.Expires : null,
    };

    private void NoteImported(KeyValueRow row)
    {
        if (!row.IsAbsent && !(row.Expires <= _clock.GetUtcNow()))
        {
            _imported.Add(row.Key);
        }
    }

    private void Skip(InputRow line, string? whyBad)
    {
        _run.Skip();
        if (whyBad is not null)
        {
            // Counted here too, in order, for the marks.
            _unreadableCount++;
            _messages.AddBadLine(line.Line, whyBad);
        }
    }

    /// <summary>What the client would reject, so that a dry run finds it too.</summary>
    private string? WhyBad(KeyValueRow row, TimeSpan? timeLeft) => row.Value.Length > _data.ValueBytesMax
        ? $"the value has {row.Value.Length} bytes, more than {_data.ValueBytesMax}"
        : timeLeft > RemainingTtl.Max ? "\"expires\" is more than 100 years from now"
        : Protocol.ReservedKeys.Contain(row.Key.Span) ? "kvctl reserves the key for its own state"
        : null;

    private async Task EndRunAsync(RowReader reader)
    {
        await HandOverAsync(reader.InputOffset, MarkOf(reader));
        _stop.Token.ThrowIfCancellationRequested();
    }

    /// <summary>Waits for the run before, and starts to write this one.</summary>
    private async Task HandOverAsync(long? endOffset, ImportCheckpoint? mark)
    {
        await _writing;
        ImportRun run = _run;
        _run = run.Next(_options.RunBytesMax, _rows[++_runNumber % _rows.Length]);
        _writing = Task.Run(() => WriteAsync(run, endOffset ?? _counters.Position, mark));
    }

    /// <summary>Returns when the last batch is in flight, or the import has stopped.</summary>
    private async Task WriteAsync(ImportRun run, long endOffset, ImportCheckpoint? mark)
    {
        long startOffset = _counters.Position;
        double sentCount = 0;
        foreach (ImportLine[] batch in run.Batches(() => _window.BatchBytes))
        {
            if (_stop.IsCancellationRequested)
            {
                return;
            }

            await _window.AddAsync(batch);
            sentCount += batch.Length;
            _counters.MoveTo(startOffset + (long)((endOffset - startOffset) * sentCount / run.Count));
            SaveCheckpointIfDue();
        }

        // After a stop, the run before may not have been sent whole.
        if (mark is not null && !_stop.IsCancellationRequested)
        {
            _window.Mark(mark);
        }

        _counters.MoveTo(endOffset);
        SaveCheckpointIfDue();
    }

    /// <summary>Also writes the rows that were read before the input failed.</summary>
    private async Task FinishAsync()
    {
        await using (_window)
        {
            await HandOverAsync(endOffset: null, mark: null);
            await _writing;
        }

        SaveCheckpoint();
    }

    private ImportCheckpoint? MarkOf(RowReader reader)
    {
        if (_options is not { CheckpointPath: not null, IsDryRun: false })
        {
            return null;
        }

        (long number, long offset, string sha256) = reader.Position;
        return new ImportCheckpoint(number, offset, sha256, _importedBefore, _unreadableCount);
    }

    private void SaveCheckpointIfDue()
    {
        if (_clock.GetTimestamp() >= _nextSave)
        {
            SaveCheckpoint();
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

    private CtlException Stopped(Exception cause, long line)
    {
        CtlException known = CtlFailures.Explain(cause);
        return new CtlException(
            known.ExitCode,
            $"the import stopped at line {line} after {_counters.Rows} acknowledged lines: {known.Message}; "
                + $"{HowToGoOn}",
            cause);
    }

    private string HowToGoOn => _options.CheckpointPath is { } path
        ? $"run the same command again to resume from checkpoint {path}"
        : "rows are written in key order, so import all lines again; with --resume FILE an import can resume where "
            + "it stopped";
}
