// Owns the work that a thread has woken and will run itself. A thread that is about to sleep saves two thread switches
// that way, and whatever it has woken several times runs once (decision 0036). Such work must not wait.
namespace Kv.Server.Hosting;

internal static class OwnWakes
{
    [ThreadStatic]
    private static Queue<IThreadPoolWorkItem>? _gathered;

    [ThreadStatic]
    private static bool _gathers;

    /// <summary>The calling thread has to call <see cref="Run"/> before it waits for anything.</summary>
    public static void Gather() => _gathers = true;

    /// <summary>False = this thread gathers nothing, so another has to run the work.</summary>
    public static bool TryAdd(IThreadPoolWorkItem work)
    {
        if (_gathers)
        {
            (_gathered ??= new()).Enqueue(work);
        }

        return _gathers;
    }

    public static void Run()
    {
        _gathers = false;
        while (_gathered?.TryDequeue(out IThreadPoolWorkItem? work) == true)
        {
            work.Execute();
        }
    }

    public static void RunAfter(Action wake)
    {
        Gather();
        try
        {
            wake();
        }
        finally
        {
            Run();
        }
    }
}
