// Owns when the regions led here are measured for storage quotas: in turn, after they have changed, and for a bounded
// part of the time. Used inside the survey loop.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Sizes;

internal sealed class QuotaSurvey(
    IEngine engine, RegionTable regions, StoreQuotas quotas, TimeProvider clock, Action<RegionHandle> measured)
{
    private const int PieceCount = 12;
    private const int StepMsMax = 100;

    /// <summary>It rests so many times as long as it has worked.</summary>
    private const int RestTimes = 9;

    private Instant _due;
    private int _at;

    public void Step()
    {
        ByteString[] prefixes = quotas.Prefixes;
        if (prefixes.Length == 0 || Instant.Now(clock) < _due)
        {
            return;
        }

        Instant began = Instant.Now(clock);
        Instant now = began;
        IReadOnlyList<RegionHandle> all = regions.All;
        for (int i = 0; i < all.Count && now.MsSince(began) < StepMsMax; i++)
        {
            _at = (_at + 1) % all.Count;
            Measure(all[_at], prefixes);
            now = Instant.Now(clock);
        }

        // A pause of the process is no work.
        _due = now.PlusMs(RestTimes * Math.Min(now.MsSince(began), 10 * StepMsMax));
    }

    private void Measure(RegionHandle region, ByteString[] prefixes)
    {
        LogIndex applied = region.Applied;
        RegionDescriptor range = region.Descriptor;
        QuotaNote? before = region.QuotaNote;
        if (region.Leader.Peer != region.Self)
        {
            region.QuotaNote = null;
        }
        else if ((before?.Prefixes, before?.Version, before?.Applied) != (prefixes, range.Epoch.Version, applied)
            && UsageOf(range, prefixes) is { } usage)
        {
            region.QuotaNote = new QuotaNote(prefixes, range.Epoch.Version, applied, usage);
            if (usage.Quotas.Count > 0)
            {
                measured(region);
            }
        }
    }

    /// <summary>Null = its data is corrupt, which the raft loop hears from the engine.</summary>
    private QuotaList? UsageOf(RegionDescriptor region, ByteString[] prefixes)
    {
        var usage = new QuotaList();
        try
        {
            foreach (ByteString prefix in prefixes)
            {
                if (Piece.Of(region, prefix.Span) is { } range)
                {
                    var sizes = new LiveSizes(engine);
                    long bytes = sizes.Divide([range], PieceCount).Sum(piece => (long)sizes.Measure(piece).Bytes);
                    usage.Quotas.Add(new Quota { Prefix = prefix, UsedBytes = (ulong)bytes });
                }
            }
        }
        catch (EngineDamagedException)
        {
            return null;
        }

        return usage;
    }
}
