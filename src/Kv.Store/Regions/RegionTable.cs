// Owns the map from region id and from key to the shared part of this store's peers. Read by every thread, changed only
// by copying: readers see a whole old or a whole new map.
using Kv.Base;
using Kv.Protocol;

namespace Kv.Store.Regions;

internal sealed class RegionTable
{
    /// <summary>The region and all that one split can make of it.</summary>
    private const int SuccessorsMax = Apply.RegionSplit.NewRegionsMax + 1;

    private const int SuccessorKeyBytesMax = 16 * 1024;

    private readonly Lock _lock = new();
    private readonly Lock _appliedLock = new();
    private volatile Snapshot _current = new([], []);
    private List<RegionHandle> _applied = [];

    public IReadOnlyList<RegionHandle> All => _current.ByStart;

    public RegionHandle? Find(RegionId id) => _current.ById.TryGetValue(id, out RegionHandle? found) ? found : null;

    /// <summary>
    /// Waits for a change that is under way: whoever saw the smaller range of a region that splits finds what was cut
    /// off it.
    /// </summary>
    public RegionHandle? FindAfterChange(RegionId id)
    {
        lock (_lock)
        {
            return Find(id);
        }
    }

    /// <summary>The region that holds the internal key; null when no peer here does.</summary>
    public RegionHandle? FindByKey(ReadOnlySpan<byte> internalKey)
    {
        RegionHandle[] regions = _current.ByStart;
        int behind = FirstBehind(regions, internalKey);
        return behind > 0 && regions[behind - 1].Descriptor.Contains(internalKey) ? regions[behind - 1] : null;
    }

    public void Add(IReadOnlyList<RegionHandle> handles)
    {
        lock (_lock)
        {
            var byId = new Dictionary<RegionId, RegionHandle>(_current.ById);
            foreach (RegionHandle handle in handles)
            {
                byId.Add(handle.Id, handle);
            }

            Replace(byId);
        }
    }

    /// <summary>
    /// Puts a region's new range or membership in force, together with the regions that were cut off it, or the one
    /// that it took over.
    /// </summary>
    public void Change(
        RegionHandle region, RegionDescriptor next, IReadOnlyList<RegionHandle> born, RegionHandle? absorbed)
    {
        lock (_lock)
        {
            if (born.Count == 0 && absorbed is null)
            {
                region.Descriptor = next;
                return;
            }

            var byId = new Dictionary<RegionId, RegionHandle>(_current.ById);
            foreach (RegionHandle handle in born)
            {
                byId.Add(handle.Id, handle);
            }

            if (absorbed is not null)
            {
                byId.Remove(absorbed.Id);
            }

            region.Descriptor = next;
            Replace(byId);
        }

        Preemption.At("region.range.set");
    }

    /// <summary>
    /// The region and those that follow it here without a gap: after a split all that came of it is among them. Few
    /// enough to be told in an answer.
    /// </summary>
    public List<RegionHandle> Successors(RegionHandle region)
    {
        var found = new List<RegionHandle> { region };
        RegionHandle[] regions = _current.ByStart;
        int keyBytes = 0;
        for (int i = FirstBehind(regions, region.Descriptor.Start); i < regions.Length; i++)
        {
            RegionDescriptor next = regions[i].Descriptor;
            keyBytes += next.Start.Length + next.End.Length;
            if (found.Count >= SuccessorsMax || keyBytes > SuccessorKeyBytesMax
                || !next.Start.AsSpan().SequenceEqual(found[^1].Descriptor.End))
            {
                break;
            }

            found.Add(regions[i]);
        }

        return found;
    }

    public void Remove(RegionId id)
    {
        lock (_lock)
        {
            var byId = new Dictionary<RegionId, RegionHandle>(_current.ById);
            byId.Remove(id);
            Replace(byId);
        }
    }

    /// <summary>Something was applied in the region: <see cref="TakeApplied"/> names it.</summary>
    public void NoteApplied(RegionHandle region)
    {
        lock (_appliedLock)
        {
            _applied.Add(region);
        }
    }

    /// <summary>
    /// The regions in which something was applied, or that were put here, since the last call: so that thousands that
    /// rest cost nothing. For the durability loop alone.
    /// </summary>
    public List<RegionHandle> TakeApplied()
    {
        List<RegionHandle> taken;
        lock (_appliedLock)
        {
            taken = _applied;
            _applied = [];
        }

        foreach (RegionHandle region in taken)
        {
            region.ClearNoted();
        }

        taken.RemoveAll(region => Find(region.Id) != region);
        return taken;
    }

    /// <summary>Place of the first region that starts behind the key.</summary>
    private static int FirstBehind(RegionHandle[] regions, ReadOnlySpan<byte> internalKey)
    {
        int low = 0;
        int high = regions.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (internalKey.SequenceCompareTo(regions[middle].Descriptor.Start) < 0)
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }

    private void Replace(Dictionary<RegionId, RegionHandle> byId)
    {
        RegionHandle[] byStart = [.. byId.Values];
        foreach (RegionHandle handle in byStart)
        {
            handle.Table = this;
        }

        Array.Sort(byStart, (a, b) => a.Descriptor.Start.AsSpan().SequenceCompareTo(b.Descriptor.Start));
        for (int i = 1; i < byStart.Length; i++)
        {
            Invariant.Require(byStart[i - 1].Descriptor.End.AsSpan().SequenceCompareTo(
                byStart[i].Descriptor.Start) <= 0,
                $"{byStart[i - 1].Descriptor} and {byStart[i].Descriptor} overlap on one store");
        }

        Snapshot before = _current;
        _current = new Snapshot(byId, byStart);
        foreach (RegionHandle handle in byStart)
        {
            if (before.ById.GetValueOrDefault(handle.Id) != handle)
            {
                handle.NoteApplied();
            }
        }
    }

    private sealed record Snapshot(Dictionary<RegionId, RegionHandle> ById, RegionHandle[] ByStart);
}
