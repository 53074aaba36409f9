using Kv.Base;

namespace Kv.Store.Tests.Loops;

/// <summary>Does other things while some work is paused at a place.</summary>
internal static class ThreadPause
{
    /// <summary>The work is one turn of each of the store's loops of that kind.</summary>
    public static void At(string place, StoreGroup.TestStore store, string kind, Action meanwhile)
    {
        List<Pump> loops = [.. store.Store!.Pumps.Where(loop => loop.Name.StartsWith(kind, StringComparison.Ordinal))];
        store.Held.UnionWith(loops.Select(static loop => loop.Name));
        bool hasPaused = When(reached => reached == place, () => loops.ForEach(loop => loop.RunOnce()), meanwhile);
        Assert.True(hasPaused, $"no loop has passed {place}");
        store.Held.ExceptWith(loops.Select(static loop => loop.Name));
    }

    /// <summary>Pauses at the first place that fits. False = none did.</summary>
    public static bool When(Func<string, bool> fits, Action work, Action meanwhile)
    {
        bool hasPaused = false;
        Preemption.Arm(reached =>
        {
            if (!hasPaused && fits(reached))
            {
                hasPaused = true;
                meanwhile();
            }
        });
        try
        {
            work();
        }
        finally
        {
            Preemption.Arm(null);
        }

        return hasPaused;
    }
}
