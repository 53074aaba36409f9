using Kv.Base;

namespace Kv.Store.Views;

/// <summary>What this store keeps of one view, and until when.</summary>
internal sealed class KeptView(Instant openedAt)
{
    public Instant OpenedAt { get; } = openedAt;

    /// <summary>Somebody has said by then that it is still needed.</summary>
    public Instant KeptUntil { get; private set; } = openedAt;

    /// <summary>It ends then, whoever reads it.</summary>
    public Instant EndsAt { get; private set; } = openedAt;

    /// <summary>The disk was not full at some time since the opening, so the view may have filled it.</summary>
    public bool HasSeenFreeSpace { get; set; }

    /// <summary>By region, and by the entry that opened it: two leaders may each have opened one.</summary>
    public Dictionary<(RegionId Region, LogIndex Index), RegionView> Regions { get; } = [];

    public void KeepUntil(Instant until) => KeptUntil = until > KeptUntil ? until : KeptUntil;

    public void EndAt(Instant end) => EndsAt = end > EndsAt ? end : EndsAt;

    public void Release()
    {
        foreach (RegionView region in Regions.Values)
        {
            region.Data.Release();
        }

        Regions.Clear();
    }
}
