// Owns the check that what apply publishes agrees with the engine whenever a thread pauses. It finds a wrong order
// without waiting for a reader that comes at that moment. The rules are in docs/internals/threads.md.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Store.Meta;
using Kv.Store.Regions;
using Kv.Store.Transactions;

namespace Kv.Simulation.Checks;

internal sealed class PublicationCheck(StoreId store, RegionTable table, IEngine engine, Action<string> problem)
{
    public static AppliedState? StateOf(IEngineReader engine, RegionId region) =>
        engine.Get(ColumnFamily.Meta, MetaKeys.Applied(region)) is { } row ? AppliedState.Read(row) : null;

    public void Run()
    {
        foreach (RegionHandle region in table.All.Where(static one => one is { IsGone: false, Damage: null }))
        {
            try
            {
                if (FindFault(region) is { } fault)
                {
                    problem($"store {store}, region {region.Id}: {fault} (Read law)");
                }
            }
            catch (EngineException)
            {
                // Readers get the same error.
            }
        }
    }

    private string? FindFault(RegionHandle region)
    {
        if (StateOf(engine, region.Id) is not { } state)
        {
            // A bootstrapped region has no such row before its first entry.
            return region.Applied > StoreMeta.BirthIndex ? "it has no applied state, and is not marked as gone" : null;
        }

        if (region.Applied > state.Index || region.RegionTime > state.RegionTime)
        {
            return "its applied index or region time is ahead of the engine";
        }

        if (region.Applied == state.Index)
        {
            bool isWhole = region.RegionTime == state.RegionTime && (region.Holds?.Count ?? 0) == state.MarkedKeys;
            return isWhole ? null : "its applied index is published before its region time or intents";
        }

        if (region.Applying < state.Index || region.ApplyingTime < state.RegionTime)
        {
            return $"the engine has entry {state.Index}, which apply has not announced";
        }

        return state.MarkedKeys > 0 && LacksIntent(region) ? "its region time is published before an intent" : null;
    }

    private bool LacksIntent(RegionHandle region)
    {
        HoldSet stored = HoldTable.Load(engine, region.Descriptor).ToSet();
        return stored.All.Any(one =>
            one.Marks.Blocking?.RegionTime < region.RegionTime && region.Holds?.Blocking(one.Key) is null);
    }
}
