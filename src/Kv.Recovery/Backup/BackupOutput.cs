using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>How a backup or restore informs its user while it runs.</summary>
/// <param name="messages">Receives notes.</param>
/// <param name="warn">Receives warnings.</param>
/// <param name="showProgress">Runs some work, and shows its title and counters meanwhile.</param>
internal sealed class BackupOutput(
    TextWriter messages, Action<string> warn, Func<string, TransferCounters, Func<Task>, Task> showProgress)
{
    public TextWriter Messages => messages;

    public void Note(string text) => messages.WriteLine(MessageText.OneLine(text));

    public void Warn(string text) => warn(text);

    public Task ShowAsync(string title, TransferCounters counters, Func<Task> work) =>
        showProgress(title, counters, work);

    public async Task<T> ShowAsync<T>(string title, TransferCounters counters, Func<Task<T>> work)
    {
        T result = default!;
        await showProgress(title, counters, async () => result = await work());
        return result;
    }
}
