using Kv.Protocol.Watching;

namespace Kv.Store.Watching;

/// <summary>
/// What apply tells the watch loop about a region: after the engine's write, and before the new range, the intents or
/// the applied index become visible (Change law).
/// </summary>
internal sealed class FeedUpdate(RegionApplier applier) : WatchMail
{
    public RegionHandle Region { get; } = applier.Handle;

    public ulong Version { get; } = applier.Record.Descriptor.Epoch.Version;

    public ulong Revision { get; } = applier.State.Revision;

    public ulong KeptUntil { get; } = applier.Kept.Until;

    /// <summary>Null = the changes up to <see cref="Revision"/> are not known.</summary>
    public ChangeBlock? Block { get; set; }

    /// <summary>The region that this one was split from or has absorbed, and whose blocks it inherits.</summary>
    public RegionHandle? Ancestor { get; init; }

    /// <summary>The updates for a change of the region itself.</summary>
    public static IEnumerable<FeedUpdate> Of(RegionApplier applier, RegionChange change)
    {
        if (change is MergeChange { Absorbed: { } absorbed, RevisionBefore: var revision } && applier.Kept.Exists)
        {
            // No key changes between the last revision of either side and the merged one.
            ulong merged = applier.State.Revision;
            PackedChanges none = PackedChanges.None;
            yield return new(applier) { Block = new(KeyInterval.Of(change.Before), revision, merged, none) };
            yield return new(applier)
            {
                Ancestor = absorbed,
                Block = new(KeyInterval.Of(absorbed.Descriptor), absorbed.Applier!.State.Revision, merged, none),
            };
        }
        else if (applier.Kept.Exists || change is RecoveryChange)
        {
            yield return new FeedUpdate(applier);
            foreach (BornPeer born in (change as SplitChange)?.Born ?? [])
            {
                yield return new FeedUpdate(born.Applier) { Ancestor = applier.Handle };
            }
        }
    }
}
