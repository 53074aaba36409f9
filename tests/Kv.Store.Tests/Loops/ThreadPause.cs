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
        At(place, () => loops.ForEach(static loop => loop.RunOnce()), meanwhile);
        store.Held.ExceptWith(loops.Select(static loop => loop.Name));
    }

    public static void At(string place, Action work, Action meanwhile)
    {
        bool hasPaused = false;
        Preemption.Arm(reached =>
        {
            if (reached == place && !hasPaused)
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

        Assert.True(hasPaused, $"the work did not pass {place}");
    }
}
