// Owns the way of log lines to stderr: a bounded queue and one thread, so that a reader of stderr who stops reading
// never stops a loop. What does not fit, or cannot be written, is counted, and the count is told when that has ended.
using System.Collections.Concurrent;
using System.Globalization;

namespace Kv.Server.Logging;

/// <summary>Writes lines in order. Dispose writes what is waiting, with bounded patience.</summary>
internal sealed class LogOutput : IDisposable
{
    private const int LinesWaitingMax = 10_000;
    private static readonly TimeSpan ClosePatience = TimeSpan.FromSeconds(2);

    // A channel would wake the thread through the thread pool, and the log must work while that is starved.
#pragma warning disable CA2213 // The thread may outlive Dispose, and the collection holds no handle.
    private readonly BlockingCollection<string> _lines = new(LinesWaitingMax);
#pragma warning restore CA2213

    private readonly TextWriter _writer;
    private readonly TimeSpan _closePatience;
    private readonly Thread _thread;
    private long _dropped;
    private long _droppedTold;

    /// <param name="writer">Written to by one thread only; stays the caller's.</param>
    /// <param name="closePatience">Null = as long as the end of a process may wait for a reader of its log.</param>
    public LogOutput(TextWriter writer, TimeSpan? closePatience = null)
    {
        _writer = writer;
        _closePatience = closePatience ?? ClosePatience;
        _thread = new Thread(Run) { Name = "kv-logging", IsBackground = true };
        _thread.Start();
    }

    /// <summary>All lines that were lost.</summary>
    public long DroppedCount => Volatile.Read(ref _dropped);

    public void Write(string line)
    {
        try
        {
            if (!_lines.TryAdd(line))
            {
                Interlocked.Increment(ref _dropped);
            }
        }
        catch (InvalidOperationException) when (_lines.IsAddingCompleted)
        {
            // What is said behind the last word is nobody's loss, and the last word stays the last.
        }
    }

    public void Dispose()
    {
        if (!_lines.IsAddingCompleted)
        {
            _lines.CompleteAdding();
            _thread.Join(_closePatience);
        }
    }

    private void Run()
    {
        foreach (string line in _lines.GetConsumingEnumerable())
        {
            if (!TryWrite(line))
            {
                Interlocked.Increment(ref _dropped);
            }

            long untold = DroppedCount - _droppedTold;
            if (untold > 0
                && _lines.Count == 0
                && TryWrite(string.Create(CultureInfo.InvariantCulture, $"{untold} log lines were dropped\n")))
            {
                _droppedTold += untold;
            }
        }
    }

    /// <summary>False = the log's disk is full, or the log is closed.</summary>
    private bool TryWrite(string line)
    {
        try
        {
            _writer.Write(line);
            _writer.Flush();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
        {
            // .NET reports a closed descriptor as a denial, and a file at its size limit as an argument out of range.
            return false;
        }
    }
}
