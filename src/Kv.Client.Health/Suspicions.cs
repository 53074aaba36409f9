// Owns what one survey cannot prove. The stores respond at different moments, so a split, a move or a leader transfer
// between them looks like a fault. Such a fault counts only if a later survey finds it again, in the same region.
using Kv.Base;
using Kv.Protocol;

namespace Kv.Client.Health;

internal sealed class Suspicions
{
    /// <summary>Between two surveys. No step of a healthy region takes so long.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<RegionId, (Epoch Epoch, ulong Term, RegionFault Faults)> _regions = [];
    private readonly HashSet<ulong> _unreadyParts;

    public Suspicions(ClusterSurvey survey)
    {
        RegionJudge strict = new(survey, trustsStores: false), trusting = new(survey, trustsStores: true);
        foreach (SurveyedRegion region in survey.Regions)
        {
            if (strict.FaultsOf(region) is var faults and not RegionFault.None)
            {
                _regions[region.Descriptor.Id] = (region.Descriptor.Epoch, region.LastTerm, faults);
                RegionFault certain = trusting.FaultsOf(region);
                AreAny |= faults != certain && !certain.HasFlag(RegionFault.NoQuorum);
            }
        }

        _unreadyParts = [.. survey.Answers.SelectMany(survey.UnreadyPartsOf)];
        RangesWithoutRegion = survey.RangesWithoutRegion(KeySpace.SystemStart, KeySpace.UserEnd);
        AreAny |= RangesWithoutRegion.Length > 0 || _unreadyParts.Count > 0;
    }

    /// <summary>Whether another survey is needed.</summary>
    public bool AreAny { get; }

    public (byte[] Start, byte[] End)[] RangesWithoutRegion { get; }

    public bool WasUnready(ulong part) => _unreadyParts.Contains(part);

    /// <summary>The faults that the region had then. One that has had a leader since was only between two.</summary>
    public RegionFault FaultsOf(SurveyedRegion region) =>
        !_regions.TryGetValue(region.Descriptor.Id, out (Epoch Epoch, ulong Term, RegionFault Faults) then)
            || then.Epoch != region.Descriptor.Epoch ? RegionFault.None
        : then.Term == region.LastTerm ? then.Faults
        : then.Faults & ~RegionFault.NoLeader;
}
