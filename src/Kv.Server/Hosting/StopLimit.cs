namespace Kv.Server.Hosting;

/// <summary>
/// Bounds the time of a stop, whatever hangs in it. A process that is ended halfway loses nothing that it has
/// acknowledged. It waits on a thread of its own, because the pool may be what hangs.
/// </summary>
/// <param name="limit">From <see cref="Begin"/> on, or from the last <see cref="Extend"/>.</param>
/// <param name="onOverdue">Ends the process; is told what the stop was doing.</param>
internal sealed class StopLimit(TimeSpan limit, Action<string> onOverdue)
{
    /// <summary>What a stop may take besides handing leaderships over: less than service managers wait.</summary>
    public static readonly TimeSpan Closing = TimeSpan.FromSeconds(20);

    private volatile string _step = "starting";
    private long _extendedAtMs = int.MinValue;

    /// <summary>What the stop does from now on, as in "it is …".</summary>
    public void Note(string step) => _step = step;

    /// <summary>Nothing calls it off: a stop that is done in time takes the thread along with the process.</summary>
    public void Begin() => new Thread(Run) { Name = "kv-stop", IsBackground = true }.Start();

    /// <summary>The stop waits on purpose, so its limit begins again.</summary>
    public void Extend() => Volatile.Write(ref _extendedAtMs, Environment.TickCount64);

    private void Run()
    {
        for (long leftMs = (long)limit.TotalMilliseconds; leftMs > 0;)
        {
            Thread.Sleep(TimeSpan.FromMilliseconds(leftMs));
            leftMs = Volatile.Read(ref _extendedAtMs) + (long)limit.TotalMilliseconds - Environment.TickCount64;
        }

        onOverdue(_step);
    }
}
