// Owns the question whether a peer's applied state and its part of the raft log belong together (Cut law).
using Kv.Engine.Log;
using Kv.Store.Meta;

namespace Kv.Store.Offline;

internal static class PeerFit
{
    /// <summary>Cut law: first − 1 ≤ applied ≤ last; null when it holds, else what is wrong.</summary>
    public static string? WhyNot(PeerRecord record, AppliedState applied, ISharedLog log)
    {
        ulong region = record.Descriptor.Id.Value;
        if (log.DamagedGroups.Any(damage => damage.Group == region))
        {
            return "its part of the raft log is corrupt";
        }

        ulong truncated = record.InitialIndex.Value;
        ulong last = truncated;
        if (log.Find(region) is { } state)
        {
            truncated = Math.Max(truncated, state.TruncatedIndex);
            last = Math.Max(truncated, state.LastIndex);
        }

        if (applied.Index.Value < truncated || applied.Index.Value > last)
        {
            return $"applied index {applied.Index} does not fit the log from {truncated + 1} to {last}";
        }

        return log.TryGetTerm(region, applied.Index.Value, out ulong term) && term != applied.Term.Value
            ? $"entry {applied.Index} was applied in term {applied.Term} and is of term {term} in the log"
            : null;
    }
}
