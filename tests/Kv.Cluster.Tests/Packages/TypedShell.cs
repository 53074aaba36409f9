// Owns a shell into which a test types as a person does. Whatever it has started ends with it.
using System.Diagnostics;
using System.Text;

namespace Kv.Cluster.Tests.Packages;

internal sealed class TypedShell : IAsyncDisposable
{
    private readonly Process _shell;
    private readonly StringBuilder _said = new();
    private int _read;
    private int _asked;

    public TypedShell(string folder, IReadOnlyDictionary<string, string> environment)
    {
        ProcessStartInfo start = OwnSession.Of("/bin/bash", ["--norc"]);
        start.WorkingDirectory = folder;
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        foreach ((string name, string value) in environment)
        {
            start.Environment[name] = value;
        }

        _shell = TestScope.Start(start);
        Watchdog watchdog = Watchdog.Current;
        _shell.OutputDataReceived += (_, line) =>
        {
            watchdog.ReachText(line.Data ?? "");
            lock (_said)
            {
                _said.Append(line.Data).Append('\n');
            }
        };
        _shell.BeginOutputReadLine();
        _shell.StandardInput.WriteLine("exec 2>&1; trap 'kill $(jobs -p); wait' EXIT");
    }

    public async Task TypeAsync(string text)
    {
        await _shell.StandardInput.WriteLineAsync(text.TrimEnd());
        await _shell.StandardInput.FlushAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>Waits until all that was typed is done; what was said since the last wait.</summary>
    public async Task<string> RunAsync()
    {
        string mark = $"-- {++_asked} --";
        await TypeAsync($"printf '\\nexit code %s {mark}\\n' $?");
        int from = _read;
        string line = await ReadUntilAsync(mark);
        lock (_said)
        {
            string said = _said.ToString(from, _read - from);
            Assert.True(line.StartsWith("exit code 0", StringComparison.Ordinal), said);
            return said[..said.LastIndexOf("exit code", StringComparison.Ordinal)].TrimEnd('\n');
        }
    }

    /// <summary>The first line with the text that was not read yet.</summary>
    public async Task<string> ReadUntilAsync(string text)
    {
        string line = "";
        await Wait.UntilAsync(() =>
        {
            lock (_said)
            {
                string said = _said.ToString();
                int at = said.IndexOf(text, _read, StringComparison.Ordinal);
                int end = at < 0 ? -1 : said.IndexOf('\n', at);
                if (end < 0)
                {
                    return Task.FromResult<string?>($"'{text}' is not in the output:\n{said}");
                }

                _read = end + 1;
                line = said[(said.LastIndexOf('\n', at) + 1)..end].Trim();
                return Task.FromResult<string?>(null);
            }
        });
        return line;
    }

    public async ValueTask DisposeAsync()
    {
        _shell.StandardInput.Close();
        await _shell.WaitForExitAsync(TestContext.Current.CancellationToken);
        _shell.Dispose();
    }
}
