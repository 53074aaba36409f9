// Owns when the bytes and keys of each region are estimated. Used inside the survey loop.
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Regions;

internal sealed class SizeEstimates(IEngine engine, RegionTable regions, TimeProvider clock)
{
    private const int EstimatesPerRound = 16;

    /// <summary>
    /// A region under writes is estimated again after this; one that has come to rest, at once. An estimate walks the
    /// memory tables: done every second for every busy region it costs as much as a tenth of applying the writes.
    /// </summary>
    private const long EstimateAgainMs = 10_000;

    /// <summary>Compactions go on shrinking a region after its last write, so it is estimated for so long.</summary>
    private const long SettleMs = 300_000;

    /// <summary>Later estimates are rare. They notice the end of a view, and compactions for a neighbour.</summary>
    private const long SettledAgainMs = 60_000;

    /// <summary>A smaller region is estimated only after writes.</summary>
    private const ulong ShrinkingBytesMin = 64 << 10;

    /// <summary>Above this the keys of a region are estimated anew only when its bytes have changed much.</summary>
    private const ulong CountedBytesMin = 1 << 20;

    /// <summary>An estimate of a large region's keys reads megabytes, so it is rare while the region is busy.</summary>
    private const int RecountMs = 30_000;

    /// <summary>
    /// In a busy region above this size, an estimate seeks in every file of level 0. So its keys follow its bytes, and
    /// are estimated again only after the longer time.
    /// </summary>
    private const ulong ScaledBytesMin = 32 << 20;

    private const int ScaledRecountMs = 600_000;

    private int _estimateAt;

    /// <summary>
    /// Sizes for status and placement: some regions per round, so that many regions cost no more than few.
    /// </summary>
    /// <param name="sized">Gets each region with new bytes, and whether its keys have to be estimated too.</param>
    public void Step(Action<RegionHandle, bool> sized)
    {
        Instant now = Instant.Now(clock);
        IReadOnlyList<RegionHandle> all = regions.All;
        for (int i = 0; i < Math.Min(EstimatesPerRound, all.Count); i++)
        {
            _estimateAt = (_estimateAt + 1) % all.Count;
            RegionHandle region = all[_estimateAt];
            LogIndex applied = region.Applied;
            SizeNote note = region.SizeNote;
            bool mayShrink = now >= note.Due && region.EstimatedBytes > ShrinkingBytesMin;
            if (applied == note.Estimated && !mayShrink)
            {
                continue;
            }

            if (applied == note.Seen || now >= note.Due)
            {
                ulong before = region.EstimatedBytes;
                region.EstimatedBytes = (ulong)DataSize.Estimate(
                    engine, region.Descriptor.Start, region.Descriptor.End, (long)before);
                ulong bytes = region.EstimatedBytes;
                bool isIdle = applied == note.Estimated;
                note = note with
                {
                    Estimated = applied,
                    Due = now.PlusMs(isIdle && now >= note.SettledAt ? SettledAgainMs : EstimateAgainMs),
                    SettledAt = isIdle ? note.SettledAt : now.PlusMs(SettleMs),
                };

                bool isPostponed = applied != note.Seen && now < note.RecountAt;
                bool isLarge = Math.Min(before, bytes) > ScaledBytesMin;
                if (isPostponed && isLarge)
                {
                    region.EstimatedKeys = (ulong)((double)region.EstimatedKeys * bytes / before);
                }

                // A snapshot replaces the peer, and nothing is known of the new one.
                bool countsKeys = bytes <= CountedBytesMin || region.EstimatedKeys == 0
                    || (!isPostponed && Math.Abs((double)bytes - note.Counted) >= note.Counted / 16.0);
                if (countsKeys)
                {
                    int recountMs = bytes > ScaledBytesMin ? ScaledRecountMs : RecountMs;
                    note = note with { Counted = bytes, RecountAt = now.PlusMs(recountMs) };
                }

                if (!isIdle || bytes != before || (countsKeys && bytes > CountedBytesMin))
                {
                    sized(region, countsKeys);
                }
            }

            region.SizeNote = note with { Seen = applied };
        }
    }
}

/// <summary>What a region had applied when its size was estimated and when it was last looked at.</summary>
/// <param name="Estimated">Applied when its bytes were estimated.</param>
/// <param name="Seen">Applied when it was looked at last.</param>
/// <param name="Due">When its bytes are estimated again though it is still written to.</param>
/// <param name="Counted">Its bytes when its keys were estimated.</param>
/// <param name="SettledAt">Until then it is estimated often although nothing is written.</param>
/// <param name="RecountAt">Until then its keys are not estimated again while it is large and written to.</param>
internal readonly record struct SizeNote(
    LogIndex Estimated, LogIndex Seen, Instant Due, ulong Counted, Instant SettledAt, Instant RecountAt);
