// Owns the order of the work that waits for one apply loop. Regions take turns, and the one that has had least goes
// next, so a put does not wait behind another region's bulk (Share law).
//
// Invariants: a region's work keeps its order. Work that is not of one region overtakes nothing, and only a ping for
// progress is overtaken (Apply law).
using Kv.Base;

namespace Kv.Store.Apply;

internal sealed class ApplyTurns
{
    /// <summary>More than this is a backlog. A smaller batch would gain too little from being sorted.</summary>
    private const int TurnBytesMax = 256 * 1024;

    private const int SliceBytes = 64 * 1024;

    /// <summary>So little is written before a slice begins.</summary>
    private const int SmallBytesMax = 4 * 1024;

    /// <summary>By the bytes that their region will have had, and then by arrival.</summary>
    private readonly PriorityQueue<ApplyWork, (long Served, long Arrival)> _turns = new();

    private readonly Dictionary<RegionId, long> _servedByRegion = [];
    private long _served;
    private long _servedMost;
    private long _arrivalCount;

    public int Count => _turns.Count;

    /// <summary>Replaces the work that has arrived with the work whose turn it is.</summary>
    public void Exchange(List<ApplyWork> works)
    {
        long bytes = 0;
        foreach (ApplyWork work in works)
        {
            bytes += BytesOf(work);
        }

        if (Count > 0 || bytes > TurnBytesMax || (works.Count > 1 && Buggify.At("store.apply.turns")))
        {
            works.ForEach(Add);
            works.Clear();
            Take(works);
        }
    }

    private static long BytesOf(ApplyWork work) => (work as CommittedEntries)?.Bytes ?? 0;

    private void Add(ApplyWork work)
    {
        if (work.SoleRegion() is not { } region)
        {
            _turns.Enqueue(work, (_servedMost, ++_arrivalCount));
            _served = work is ApplyPing { Then: null } ? _served : _servedMost;
            return;
        }

        long served = Math.Max(_served, _servedByRegion.GetValueOrDefault(region));
        foreach (ApplyWork slice in SlicesOf(work))
        {
            served += BytesOf(slice);
            _turns.Enqueue(slice, (served, ++_arrivalCount));
        }

        _servedByRegion[region] = served;
        _servedMost = Math.Max(_servedMost, served);
    }

    private void Take(List<ApplyWork> works)
    {
        long bytes = 0;
        while (_turns.TryPeek(out ApplyWork? next, out (long Served, long Arrival) turn))
        {
            bool delaysSmall = bytes <= SmallBytesMax && BytesOf(next) >= SliceBytes;
            bytes += BytesOf(next);
            if (works.Count > 0 && (bytes > TurnBytesMax || delaysSmall || Buggify.At("store.apply.turns")))
            {
                return;
            }

            works.Add(_turns.Dequeue());
            _served = Math.Max(_served, turn.Served);
        }

        _servedByRegion.Clear();
    }

    private static IEnumerable<ApplyWork> SlicesOf(ApplyWork work)
    {
        if (work is not CommittedEntries { Entries.Count: > 1 } whole)
        {
            yield return work;
            yield break;
        }

        long bytes = 0;
        for (int start = 0, end = 1; end <= whole.Entries.Count; end++)
        {
            bytes += whole.Entries[end - 1].Data.Length;
            if (bytes >= SliceBytes || end == whole.Entries.Count || Buggify.At("store.apply.turns"))
            {
                yield return whole.Slice(start, end);
                (start, bytes) = (end, 0);
            }
        }
    }
}
