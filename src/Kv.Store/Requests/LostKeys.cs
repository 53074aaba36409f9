// Owns whom a re-created region serves. Invariant: it never tells an application that a lost key is absent. A region is
// lost from its birth until it is opened, so a replica that lags can only reject too long.
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal static class LostKeys
{
    /// <summary>Null = the region serves the request.</summary>
    public static RegionError? WhyNotServed(Request request, RegionHandle region, KnownStores stores)
    {
        // The other steps resolve transactions, whose intents would otherwise block keys of healthy regions.
        if (region.IsLost == request.ForLostKeys || request.Step is { Kind: not (StepKind.Hold or StepKind.Decide) })
        {
            return null;
        }

        if (request.ForLostKeys)
        {
            return Errors.Invalid("for_lost_keys", $"the keys of region {region.Id} are not lost any more");
        }

        RegionError lost = Errors.NotReady(
            $"the keys of region {region.Id} were lost with all their replicas: an administrator has to restore them "
                + "with 'kvctl restore DIRECTORY --at latest --lost'");
        lost.NotReady.DataDamaged = new DataDamaged { StoreId = region.Store.Value, IsLost = true };
        return Errors.LedElsewhere(region, stores) ?? lost;
    }
}
