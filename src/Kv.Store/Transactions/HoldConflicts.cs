// Owns which intents keep a command from being applied. Sequences are nobody's concern, and what is held is not swept.
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

/// <param name="marks">The region's.</param>
/// <param name="now">Region time.</param>
/// <param name="joins">The command would itself hold what it reads.</param>
internal readonly struct HoldConflicts(HoldTable marks, ulong now, bool joins)
{
    /// <summary>While others have read a key for so long, nobody joins them: a writer would wait for ever.</summary>
    private const ulong SharedMicroseconds = 20_000;

    /// <summary>
    /// The intent that the mutation has to wait for; null = none. The key is one of the mutation's own, so that its
    /// caller does not learn the bounds of another's range.
    /// </summary>
    public (byte[] Key, Hold Hold)? Find(in CommandMutation mutation)
    {
        if (mutation.Kind is MutationKind.Sequence or MutationKind.SequenceReset or EntryCodec.Sweep
            or EntryCodec.EndLease)
        {
            return null;
        }

        if (!mutation.End.IsEmpty
            && marks.FirstHeld(mutation.Key, mutation.End, reads: mutation.Kind == MutationKind.CheckRange) is { } held)
        {
            return held;
        }

        byte[] key = mutation.Key.ToArray();
        Hold? hold = (mutation.End.IsEmpty ? FindAtKey(key, mutation.Kind) : null) ?? FindRange(mutation);
        return hold is null ? null : (key, hold);
    }

    private Hold? FindAtKey(byte[] key, MutationKind kind)
    {
        if (marks.Find(key) is not { Holds.Count: > 0 } found)
        {
            return null;
        }

        bool shares = kind == MutationKind.Check && MayJoin(found.Holds[0]);
        return shares || kind == MutationKind.Touch ? found.Blocking : found.Holds[0];
    }

    /// <summary>A touch waits too: it can give a row a TTL, and leaves its revision (Range law).</summary>
    private Hold? FindRange(in CommandMutation mutation)
    {
        for (int i = 0; i < marks.Ranges.Count && mutation.Kind != MutationKind.Check; i++)
        {
            RangeIntent range = marks.Ranges[i];
            bool shares = mutation.Kind == MutationKind.CheckRange && MayJoin(range.Hold);
            if (!shares && range.Overlaps(mutation.Key, mutation.End))
            {
                return range.Hold;
            }
        }

        return null;
    }

    private bool MayJoin(Hold shared) => !joins || shared.RegionTime + SharedMicroseconds >= now;
}
