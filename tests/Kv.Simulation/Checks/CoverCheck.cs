// Owns invariant 10: the newest versions of all regions cover the key space exactly once.
using Kv.Base;
using Kv.Protocol;

namespace Kv.Simulation.Checks;

internal sealed class CoverCheck(Action<string> problem)
{
    private readonly SortedDictionary<RegionId, RegionDescriptor> _newest = [];
    private readonly HashSet<RegionId> _absorbed = [];
    private bool _hasChanged;

    /// <summary>A region grows only by taking a neighbour over, whose range it then has in a higher version.</summary>
    public static bool Absorbs(RegionDescriptor? before, RegionDescriptor now, RegionDescriptor other) =>
        before is not null && !Covers(before, now)
        && other.Id != now.Id && Covers(now, other) && other.Epoch.Version < now.Epoch.Version;

    public void Note(RegionDescriptor region)
    {
        RegionDescriptor? before = _newest.GetValueOrDefault(region.Id);
        if (before?.Epoch.Version >= region.Epoch.Version)
        {
            return;
        }

        _absorbed.UnionWith(_newest.Values.Where(other => Absorbs(before, region, other)).Select(other => other.Id));
        _newest[region.Id] = region;
        _hasChanged = true;
    }

    /// <summary>Between two events.</summary>
    public void Check()
    {
        if (!_hasChanged)
        {
            return;
        }

        _hasChanged = false;
        byte[] at = KeySpace.SystemStart;
        IEnumerable<RegionDescriptor> live = _newest.Values.Where(region => !_absorbed.Contains(region.Id));
        foreach (RegionDescriptor region in live.OrderBy(static region => region.Start, KeyOrder.Instance))
        {
            if (!region.Start.AsSpan().SequenceEqual(at))
            {
                problem($"{region} begins at {Convert.ToHexString(region.Start)}, and what lies before it ends at "
                    + $"{Convert.ToHexString(at)} (invariant 10)");
                return;
            }

            at = region.End;
        }

        if (!at.AsSpan().SequenceEqual(KeySpace.UserEnd))
        {
            problem($"no region holds what lies from {Convert.ToHexString(at)} on (invariant 10)");
        }
    }

    private static bool Covers(RegionDescriptor outer, RegionDescriptor inner) =>
        outer.Contains(inner.Start) && outer.End.AsSpan().SequenceCompareTo(inner.End) >= 0;
}
