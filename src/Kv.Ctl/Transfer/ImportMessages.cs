using System.Globalization;
using Kv.Ctl.Text;

namespace Kv.Ctl.Transfer;

/// <summary>Prints the warnings of an import, and counts its bad lines. Thread-safe.</summary>
internal sealed class ImportMessages(ImportOptions options, TextWriter output)
{
    private readonly Lock _lock = new();

    /// <summary>Begins with those of the checkpoint.</summary>
    public long BadCount { get; set; }

    public void Warn(string message)
    {
        lock (_lock)
        {
            output.WriteLine(MessageText.OneLine(message));
        }
    }

    public void AddBadLine(long line, string reason)
    {
        lock (_lock)
        {
            BadCount++;
            if (BadCount <= options.BadLinesShown)
            {
                output.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"{options.InputName}:{line}: {MessageText.OneLine(reason)}"));
            }
            else if (BadCount == options.BadLinesShown + 1)
            {
                output.WriteLine($"{options.InputName}: further bad lines are counted only");
            }
        }
    }
}
