using System.Globalization;
using Kv.Recovery.Text;

namespace Kv.Ctl.Transfer;

/// <summary>Prints the warnings of an import, and counts its bad lines. Thread-safe.</summary>
internal sealed class ImportMessages(ImportOptions options, TextWriter output)
{
    private readonly Lock _lock = new();
    private long _conflictCount;

    /// <summary>Begins with those of the checkpoint.</summary>
    public long BadCount { get; set; }

    public void Warn(string message)
    {
        lock (_lock)
        {
            output.WriteLine(MessageText.OneLine(message));
        }
    }

    /// <summary>A conflict is a bad line that is always printed, since no dry run finds it.</summary>
    public void AddConflict(ImportLine line, string change)
    {
        lock (_lock)
        {
            BadCount++;
            _conflictCount++;
            output.WriteLine(MessageText.OneLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{options.InputName}:{line.Line}: conflict: the key {ByteText.Format(line.Row.Key.Span)} {change} "
                    + $"since this line was saved, so it stays as it is; to replace it, import the line without "
                    + $"its field \"if\"")));
        }
    }

    public void AddBadLine(long line, string reason)
    {
        lock (_lock)
        {
            BadCount++;
            if (BadCount - _conflictCount <= options.BadLinesShown)
            {
                output.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"{options.InputName}:{line}: {MessageText.OneLine(reason)}"));
            }
            else if (BadCount - _conflictCount == options.BadLinesShown + 1)
            {
                output.WriteLine($"{options.InputName}: further bad lines are counted only");
            }
        }
    }
}
