// Owns what a merge makes of two regions: pure functions of them and the commands (Merge law, Apply law).
using Kv.Protocol;

namespace Kv.Store.Apply;

internal static class RegionMerge
{
    /// <summary>Why the region cannot take its neighbour over; null when it can.</summary>
    /// <param name="target">The region as it is.</param>
    /// <param name="source">The neighbour as it is said to be.</param>
    public static string? WhyNot(RegionDescriptor target, RegionDescriptor source)
    {
        if (target.IsSystem || source.IsSystem)
        {
            return "the system region is never merged";
        }

        if (target.IsJoint || source.IsJoint)
        {
            return $"a change of membership of region {(target.IsJoint ? target : source).Id} is in progress";
        }

        if (!target.Start.AsSpan().SequenceEqual(source.End) && !target.End.AsSpan().SequenceEqual(source.Start))
        {
            return $"regions {source.Id} and {target.Id} are not neighbours";
        }

        return target.Peers.Count == source.Peers.Count
            && target.Peers.All(peer => source.PeerOn(peer.Store) is not null)
                ? null
                : $"the peers of regions {source.Id} and {target.Id} are not on the same stores";
    }

    /// <summary>
    /// The region that holds both ranges. Its version is above both: whoever compares versions of a key's region sees
    /// that this one is the newer.
    /// </summary>
    public static RegionDescriptor Joined(RegionDescriptor target, RegionDescriptor source)
    {
        bool isBefore = source.Start.AsSpan().SequenceCompareTo(target.Start) < 0;
        var epoch = target.Epoch with { Version = Math.Max(target.Epoch.Version, source.Epoch.Version) + 1 };
        return new RegionDescriptor(
            target.Id, isBefore ? source.Start : target.Start, isBefore ? target.End : source.End, epoch, target.Peers);
    }
}
