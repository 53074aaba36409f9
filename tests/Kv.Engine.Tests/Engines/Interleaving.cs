using Kv.Base;

namespace Kv.Engine.Tests.Engines;

/// <summary>Runs threads one at a time, and switches between them at random places of preemption.</summary>
internal sealed class Interleaving(DeterministicRandom random, double switchChance)
{
    private readonly List<AutoResetEvent> _turns = [];

    public Task RunAsync(params Action[] actors)
    {
        _turns.AddRange(actors.Select(static _ => new AutoResetEvent(initialState: false)));
        Task all = Task.WhenAll(actors.Zip(_turns, (actor, turn) => Task.Factory.StartNew(
            () => Run(actor, turn), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        WakeOne();
        return all;
    }

    private void Run(Action actor, AutoResetEvent turn)
    {
        turn.WaitOne();
        Preemption.Arm(_ =>
        {
            if (random.Chance(switchChance))
            {
                WakeOne();
                turn.WaitOne();
            }
        });
        try
        {
            actor();
        }
        finally
        {
            _turns.Remove(turn);
            turn.Dispose();
            WakeOne();
        }
    }

    private void WakeOne()
    {
        if (_turns.Count > 0)
        {
            _turns[random.Next(_turns.Count)].Set();
        }
    }
}
