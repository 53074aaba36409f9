// Owns the pauses of stores' threads in the middle of their work. Meanwhile time passes, and everything else runs.
// Invariant: a thread of a process that has ended does nothing more than unwind.
using Kv.Base;

namespace Kv.Simulation.Threads;

public sealed class Preempter
{
    /// <summary>A thread of a frozen process looks so often whether it may continue.</summary>
    private const long FrozenNs = 20_000_000;

    private readonly EventQueue _events;
    private readonly PausePlan _plan;
    private readonly SimThreads _threads;
    private bool _isOn;

    // Null while the simulator's own code runs.
    private Work? _work;

    /// <param name="options">Of the world.</param>
    /// <param name="events">The world's queue.</param>
    /// <param name="prepare">Runs first on each new thread.</param>
    public Preempter(SimOptions options, EventQueue events, Action prepare)
    {
        _events = events;
        _isOn = options.Preempts;
        _plan = new PausePlan(new DeterministicRandom(options.Seed ^ 0x5052_4545_4d50_5453), options.Store.TickMs);
        _threads = new SimThreads(events, () =>
        {
            prepare();
            Preemption.Arm(OnPlace);
        });
    }

    /// <summary>How often threads have paused at each place.</summary>
    public SortedDictionary<string, long> Pauses { get; } = new(StringComparer.Ordinal);

    /// <summary>No further pause begins.</summary>
    public void Stop() => _isOn = false;

    /// <summary>Unwinds the threads that are still paused.</summary>
    public void End()
    {
        Stop();
        _threads.End();
    }

    /// <summary>Calls <paramref name="takeEvent"/> until it returns false.</summary>
    public void RunEvents(Func<bool> takeEvent)
    {
        if (_isOn || _threads.SuspendedCount > 0)
        {
            _threads.Run(takeEvent);
            return;
        }

        while (takeEvent())
        {
        }
    }

    /// <summary>Runs work on a thread of the process, whose name is interned.</summary>
    internal void Run(SimProcess process, string thread, Action run)
    {
        Work? outer = _work;
        _work = new Work(process, thread);
        try
        {
            run();
        }
        catch (ProcessEndedException)
        {
            // The thread has ended with its process.
        }
        finally
        {
            _work = outer;
        }
    }

    /// <summary>Runs a check that calls a store's code, without a pause.</summary>
    internal void RunWhole(Action check)
    {
        Work? outer = _work;
        _work = null;
        check();
        _work = outer;
    }

    private void OnPlace(string place)
    {
        if (!_isOn || _work is not { } work)
        {
            return;
        }

        long ns = work.Process.ForcedPause(work.Thread, place)
            ?? _plan.Draw(work.Thread, work.Place, place, _events.Now);
        work.Place = place;
        if (ns == 0 || work.Process.HoldsLock)
        {
            return;
        }

        _work = null;
        Pauses[place] = Pauses.GetValueOrDefault(place) + 1;
        work.Process.OnPause();
        string name = $"{work.Process.Name}.{work.Thread} continues at {place} after {ns / 1_000} us";
        _threads.Suspend(resume => ResumeAfter(ns, name, work.Process, resume));
        if (work.Process.HasEnded || _threads.IsEnding)
        {
            throw new ProcessEndedException();
        }

        _work = work;
    }

    private void ResumeAfter(long ns, string name, SimProcess process, Action resume) => _events.After(ns, name, () =>
    {
        if (process.Machine.IsPaused && !process.HasEnded)
        {
            ResumeAfter(FrozenNs, name, process, resume);
        }
        else
        {
            resume();
        }
    });

    private sealed record Work(SimProcess Process, string Thread)
    {
        public string Place { get; set; } = "start";
    }

    private sealed class ProcessEndedException : Exception;
}
