using Kv.Protocol.V1;

namespace Kv.Store.Watching;

/// <summary>What other loops tell the watch loop, in order.</summary>
internal abstract class WatchMail;

/// <summary>The entry that extends how long a region keeps its changes was applied, or has failed.</summary>
internal sealed class FeedRenewed(RegionFeed feed, RegionError? error) : WatchMail
{
    public RegionFeed Feed => feed;

    public RegionError? Error => error;
}
