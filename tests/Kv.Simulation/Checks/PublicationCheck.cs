// Owns the check that what apply publishes agrees with the engine whenever a thread pauses. It finds a wrong order
// without waiting for a reader that comes at that moment. The rules are in docs/internals/threads.md.
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Store;
using Kv.Store.Meta;
using Kv.Store.Regions;
using Kv.Store.Transactions;

namespace Kv.Simulation.Checks;

internal sealed class PublicationCheck(StoreId store, RegionTable table, MemoryEngine engine, Action<string> problem)
{
    public static AppliedState? StateOf(IEngineReader engine, RegionId region) =>
        engine.Get(ColumnFamily.Meta, MetaKeys.Applied(region)) is { } row ? AppliedState.Read(row) : null;

    /// <summary>Whether the marker of a large batch names the region: a format byte, and then ids.</summary>
    public static bool IsCopying(IEngineReader view, RegionId region)
    {
        for (int loop = 0; loop < StoreOptions.ApplyLoopsMax; loop++)
        {
            byte[]? marker = view.Get(ColumnFamily.Meta, MetaKeys.Spill(loop));
            var ids = new SpanReader(marker is null ? [] : marker.AsSpan(1));
            while (!ids.AtEnd)
            {
                if (ids.ReadVarUInt64() == region.Value)
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// The engine's regions, while it has a split or merge that apply has not published; otherwise none. A snapshot
    /// comes from the engine, so another store may open one part of that split first.
    /// </summary>
    public static List<RegionDescriptor> RangesAhead(IEngineReader view, Func<RegionId, RegionDescriptor?> published)
    {
        List<RegionDescriptor> stored =
        [
            .. StoreMeta.ReadRegions(view).Where(static record => record.Life == PeerLife.Live)
                .Select(static record => record.Descriptor),
        ];
        return stored.Exists(region => published(region.Id)?.Epoch.Version < region.Epoch.Version) ? stored : [];
    }

    public void Run()
    {
        IEngineReader view = engine.Inspect();
        foreach (RegionHandle region in table.All.Where(static one => one is { IsGone: false, Damage: null }))
        {
            if (FindFault(view, region) is { } fault)
            {
                problem($"store {store}, region {region.Id}: {fault} (Read law)");
            }
        }
    }

    private static string? FindFault(IEngineReader view, RegionHandle region)
    {
        if (StateOf(view, region.Id) is not { } state)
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
            Epoch stored = PeerRecord.Decode(view.Get(ColumnFamily.Meta, MetaKeys.Region(region.Id))).Descriptor.Epoch;
            bool isWhole = region.Descriptor.Epoch == stored && region.RegionTime == state.RegionTime
                && (region.Holds?.Count ?? 0) == state.MarkedKeys;
            return isWhole ? null : "its applied index is published before its range, region time or intents";
        }

        if (region.Applying < state.Index || region.ApplyingTime < state.RegionTime)
        {
            return $"the engine has entry {state.Index}, which apply has not announced";
        }

        if (IsCopying(view, region.Id))
        {
            return int.IsOddInteger(region.CopyCount) ? null : "readers do not know that a batch is incomplete";
        }

        bool lacksIntent = HoldTable.Load(view, region.Descriptor).ToSet().All
            .Any(one => one.Marks.Blocking is not null && region.Holds?.Blocking(one.Key) is null);
        return lacksIntent ? "the engine has an intent that readers do not know" : null;
    }
}
