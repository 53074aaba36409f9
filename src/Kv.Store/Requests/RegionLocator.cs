using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <summary>Finds the region that a request is for, or the error that repairs the caller's route (Epoch law).</summary>
internal sealed class RegionLocator(RegionTable table, KnownStores stores)
{
    /// <summary>The region that holds the key, and the version of it that was looked at.</summary>
    public RegionError? Locate(Request request, ReadOnlySpan<byte> key, out RegionHandle? region, out ulong found)
    {
        (ulong regionId, ulong version) = (request.RegionId, request.Version);
        found = 0;
        region = regionId == 0 ? table.FindByKey(key) : table.Find(new RegionId(regionId));
        if (region is null || region.Descriptor.IsSystem)
        {
            return NotHere(regionId, version, key);
        }

        RegionDescriptor descriptor = region.Descriptor;
        found = descriptor.Epoch.Version;
        if (version != 0 && found != version)
        {
            return Errors.EpochNotMatch(region);
        }

        if (!descriptor.Contains(key))
        {
            return Errors.KeyNotInRegion(region, key);
        }

        return LostKeys.WhyNotServed(request, region, stores);
    }

    /// <summary>A region that a newer one has taken over is as good as named: the caller is told of that one.</summary>
    public RegionError NotHere(ulong regionId, ulong version, ReadOnlySpan<byte> key) =>
        regionId != 0 && table.FindByKey(key) is { Descriptor.IsSystem: false } now
        && now.Descriptor.Epoch.Version > version
            ? Errors.RegionEnded(regionId, now)
            : Errors.RegionNotFound(regionId);
}
