namespace Kv.Server.Hosting;

/// <summary>
/// Bounds the time of a stop, whatever hangs in it. A process that is ended halfway loses nothing that it has
/// acknowledged. It waits on a thread of its own, because the pool may be what hangs.
/// </summary>
/// <param name="limit">From <see cref="Begin"/> on.</param>
/// <param name="onOverdue">Ends the process; is told what the stop was doing.</param>
internal sealed class StopLimit(TimeSpan limit, Action<string> onOverdue)
{
    /// <summary>What a stop may take besides handing leaderships over: less than service managers wait.</summary>
    public static readonly TimeSpan Closing = TimeSpan.FromSeconds(20);

    private volatile string _step = "starting";

    /// <summary>What the stop does from now on, as in "it is …".</summary>
    public void Note(string step) => _step = step;

    /// <summary>Nothing calls it off: a stop that is done in time takes the thread along with the process.</summary>
    public void Begin() => new Thread(Run) { Name = "kv-stop", IsBackground = true }.Start();

    private void Run()
    {
        Thread.Sleep(limit);
        onOverdue(_step);
    }
}
