// Owns what a split makes of a region: a pure function of the region and the command (Split law, Apply law).
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Apply;

internal static class RegionSplit
{
    /// <summary>Most regions that one split makes: each takes a share of the outcomes along.</summary>
    public const int NewRegionsMax = 64;

    /// <summary>Why the region cannot be split so; null when it can.</summary>
    public static string? WhyNot(RegionDescriptor region, SplitCommand split)
    {
        if (split.Epoch is not { } epoch || epoch.Version != region.Epoch.Version
            || epoch.ConfVersion != region.Epoch.ConfVersion)
        {
            return $"{region} is not the epoch that the split was made for";
        }

        if (region.IsSystem)
        {
            return "the system region is never split";
        }

        if (region.IsJoint)
        {
            return $"a change of membership of region {region.Id} is in progress";
        }

        if (split.Regions.Count is 0 or > NewRegionsMax)
        {
            return $"a split makes 1 to {NewRegionsMax} new regions, not {split.Regions.Count}";
        }

        var ids = new HashSet<ulong> { region.Id.Value };
        byte[] before = region.Start;
        foreach (NewRegion each in split.Regions)
        {
            ReadOnlySpan<byte> key = each.StartKey.Span;
            if (key.SequenceCompareTo(before) <= 0 || key.SequenceCompareTo(region.End) >= 0)
            {
                return $"the split keys of region {region.Id} do not rise inside its range";
            }

            if (each.RegionId == 0 || !ids.Add(each.RegionId) || each.PeerIds.Count != region.Peers.Count
                || each.PeerIds.Contains(0UL) || each.PeerIds.Distinct().Count() != each.PeerIds.Count)
            {
                return $"the ids of new region {each.RegionId} do not fit the {region.Peers.Count} peers of region "
                    + $"{region.Id}";
            }

            before = each.StartKey.ToByteArray();
        }

        return null;
    }

    /// <summary>
    /// The region as it is afterwards, then the new ones by rising start. All have the version of the region raised by
    /// the number of new ones. Requires that <see cref="WhyNot"/> has nothing against it.
    /// </summary>
    public static IReadOnlyList<RegionDescriptor> Parts(RegionDescriptor region, SplitCommand split)
    {
        var epoch = region.Epoch with { Version = region.Epoch.Version + (ulong)split.Regions.Count };
        var parts = new List<RegionDescriptor>(split.Regions.Count + 1)
        {
            new(region.Id, region.Start, split.Regions[0].StartKey.ToByteArray(), epoch, region.Peers),
        };
        for (int i = 0; i < split.Regions.Count; i++)
        {
            NewRegion each = split.Regions[i];
            byte[] end = i + 1 < split.Regions.Count ? split.Regions[i + 1].StartKey.ToByteArray() : region.End;
            PeerDescriptor[] peers = new PeerDescriptor[region.Peers.Count];
            for (int p = 0; p < peers.Length; p++)
            {
                peers[p] = region.Peers[p] with { Id = new PeerId(each.PeerIds[p]) };
            }

            parts.Add(new RegionDescriptor(
                new RegionId(each.RegionId), each.StartKey.ToByteArray(), end, epoch, peers));
        }

        return parts;
    }
}
