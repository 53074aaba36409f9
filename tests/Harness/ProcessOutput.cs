using System.Text;

namespace Kv.Harness;

/// <summary>Collects one stream of a process while it runs. Each line is a step of the running test.</summary>
internal sealed class ProcessOutput(StreamReader stream)
{
    private readonly StringBuilder _text = new();

    public string Text
    {
        get
        {
            lock (_text)
            {
                return _text.ToString();
            }
        }
    }

    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        Watchdog watchdog = Watchdog.Current;
        var line = new StringBuilder();
        char[] buffer = new char[4_096];
        while (await stream.ReadAsync(buffer, cancellationToken) is var count and > 0)
        {
            lock (_text)
            {
                _text.Append(buffer, 0, count);
            }

            foreach (char next in buffer.AsSpan(0, count))
            {
                line.Append(next);
                if (next == '\n')
                {
                    watchdog.ReachText(line.ToString().Trim());
                    line.Clear();
                }
            }
        }
    }
}
