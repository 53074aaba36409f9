// Owns the threads on which a world's events run, so that an event can be suspended in the middle.
// Invariant: exactly one thread runs at a time, and only the event queue decides which. So a seed is still one run.
using System.Runtime.ExceptionServices;
using Kv.Base;

namespace Kv.Simulation.Threads;

/// <summary>
/// A suspended event keeps its thread, and another thread takes the next events. Taking them on the same stack would be
/// cheaper, but then the event that was suspended last would always have to continue first.
/// </summary>
/// <param name="events">The world's queue.</param>
/// <param name="prepare">Runs first on each new thread.</param>
internal sealed class SimThreads(EventQueue events, Action prepare)
{
    private const int StackBytes = 16 * 1024 * 1024;

    private readonly Baton _script = new();
    private readonly Stack<Baton> _idle = [];
    private readonly List<Baton> _suspended = [];
    private Baton? _running;
    private Baton? _resumed;
    private Func<bool> _takeEvent = static () => false;
    private ExceptionDispatchInfo? _failure;

    public int SuspendedCount => _suspended.Count;

    /// <summary>The run is over. An event that continues now has to unwind.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>Calls <paramref name="takeEvent"/> until it returns false. Suspended events stay so.</summary>
    public void Run(Func<bool> takeEvent)
    {
        _takeEvent = takeEvent;
        Switch(_script, TakeIdle());
        _failure?.Throw();
    }

    /// <summary>Suspends the current event, until a later one calls the action that it has handed out.</summary>
    public void Suspend(Action<Action> planResume)
    {
        Baton own = _running!;
        Invariant.Require(own != _script && !IsEnding);
        _suspended.Add(own);
        planResume(() => _resumed = own);
        Switch(own, TakeIdle());
        _suspended.Remove(own);
    }

    /// <summary>Ends all threads.</summary>
    public void End()
    {
        IsEnding = true;
        foreach (Baton thread in _suspended.Concat(_idle).ToArray())
        {
            Switch(_script, thread);
        }

        _idle.Clear();
    }

    private Baton TakeIdle()
    {
        if (_idle.TryPop(out Baton? idle))
        {
            return idle;
        }

        var baton = new Baton();
        new Thread(() => Work(baton), StackBytes) { IsBackground = true }.UnsafeStart();
        return baton;
    }

    private void Work(Baton own)
    {
        Await(own);
        prepare();
        while (!IsEnding)
        {
            Baton next = TakeEvents();
            if (!IsEnding)
            {
                _idle.Push(own);
                Switch(own, next);
            }
        }

        _script.Give();
    }

    /// <summary>Returns the thread that runs next.</summary>
    private Baton TakeEvents()
    {
        try
        {
            while (!IsEnding && _takeEvent())
            {
                if (_resumed is { } resumed)
                {
                    _resumed = null;
                    return resumed;
                }
            }
        }
        catch (Exception e)
        {
            _failure = ExceptionDispatchInfo.Capture(e);
        }

        return _script;
    }

    private void Switch(Baton own, Baton next)
    {
        next.Give();
        Await(own);
    }

    private void Await(Baton own)
    {
        own.Take();
        _running = own;
        events.MoveToThisThread();
    }

    /// <summary>One thread's right to run. Waiting does not spin, since other seeds need the cores.</summary>
    private sealed class Baton
    {
        private readonly object _monitor = new();
        private bool _isGiven;

        public void Give()
        {
            lock (_monitor)
            {
                _isGiven = true;
                Monitor.Pulse(_monitor);
            }
        }

        public void Take()
        {
            lock (_monitor)
            {
                while (!_isGiven)
                {
                    Monitor.Wait(_monitor);
                }

                _isGiven = false;
            }
        }
    }
}
