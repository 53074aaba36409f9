// Owns what placement has last said of the storage quotas, and which writes they reject. The raft loop replaces the
// lists, and any thread reads them. No law rests on them: a stale list only lets a quota overshoot, or reject longer.
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Sizes;

internal sealed class StoreQuotas
{
    private volatile ByteString[] _prefixes = [];
    private volatile Quota[] _reached = [];

    /// <summary>The same array until they change.</summary>
    public ByteString[] Prefixes => _prefixes;

    public void Take(IReadOnlyList<Quota> quotas)
    {
        ByteString[] prefixes = [.. quotas.Select(static quota => quota.Prefix)];
        _prefixes = prefixes.SequenceEqual(_prefixes) ? _prefixes : prefixes;
        _reached = [.. quotas.Where(QuotaRules.IsReached)];
    }

    /// <summary>Null = no quota rejects the mutations.</summary>
    public RegionError? Check(IReadOnlyList<Mutation> mutations)
    {
        foreach (Quota quota in _reached)
        {
            for (int i = 0; i < mutations.Count; i++)
            {
                if (mutations[i].Key.Span.StartsWith(quota.Prefix.Span) && AddsData(mutations[i]))
                {
                    return IsClaim(mutations) ? null : Errors.QuotaReached(quota);
                }
            }
        }

        return null;
    }

    private static bool AddsData(Mutation mutation) => !DiskRoom.AddsNoData(mutation.Kind)
        && mutation is not ({ Kind: MutationKind.Touch } or { Kind: MutationKind.Sequence, Number: 0 });

    /// <summary>A worker claims a job in place. Otherwise a queue that has filled its quota could not drain.</summary>
    private static bool IsClaim(IReadOnlyList<Mutation> mutations) =>
        mutations is [{ Expected.Absent: false } job, ..] and { Count: <= 2 }
        && mutations[^1].Key == job.Key && job.Key.Span.IndexOf("#queue/"u8) >= 0;
}
