// Owns finding the writes that a former primary has and its successor lacks, before the way back erases them.
using System.Runtime.CompilerServices;
using Kv.Client;
using Kv.Ctl.Backup;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Ctl.Standby;

/// <summary>A key that a promotion has left in an older state.</summary>
/// <param name="Row">Its state at the former primary; without a value, it was deleted there.</param>
/// <param name="IsOverwritten">The new primary has written the key since.</param>
internal readonly record struct LostWrite(KvViewRow Row, bool IsOverwritten)
{
    /// <summary>A touch at the new primary would explain the difference too. It leaves no new revision.</summary>
    public bool IsDoubtful { get; init; }
}

/// <param name="former">The former primary.</param>
/// <param name="current">The cluster that has taken its place.</param>
/// <param name="promotion">Its record of that; an empty one makes every key count that differs.</param>
/// <param name="clock">For the keys under a lease.</param>
internal sealed class LostWrites(IKvClient former, IKvClient current, Pairing promotion, TimeProvider clock)
{
    private static readonly KvViewOptions WithoutPause = new() { PerRegion = true, AgeMax = TimeSpan.FromDays(1) };

    private readonly RevisionMap _kept =
        promotion.PromotedCursor.Length == 0 ? RevisionMap.Zero : KvCursor.Parse(promotion.PromotedCursor).Revisions;

    /// <summary>False = keys also count that only the new primary has changed.</summary>
    public bool IsExact => promotion.PromotedCursor.Length > 0;

    /// <summary>Reads all keys of both clusters. Locks and sequences are left out.</summary>
    public async IAsyncEnumerable<LostWrite> FindAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using KvView old = await former.OpenViewAsync(KvRange.All, WithoutPause, cancellationToken);
        await using KvView now = await current.OpenViewAsync(KvRange.All, WithoutPause, cancellationToken);
        await foreach (RowPair pair in
            RowDiff.PairAsync(ReadValuesAsync(old, cancellationToken), ReadValuesAsync(now, cancellationToken)))
        {
            bool isOverwritten = promotion.PromotedRevision > 0 && pair.New.Revision > promotion.PromotedRevision;
            if (IsLost(pair, isOverwritten))
            {
                bool differsInExpiry = pair.Old.Value is null || RowDiff.HaveSameValue(pair.Old, pair.New);
                yield return new LostWrite(pair.Old, isOverwritten)
                {
                    IsDoubtful = differsInExpiry && pair.New.Expires is not null,
                };
            }
        }
    }

    private bool IsLost(RowPair pair, bool isOverwritten)
    {
        if (pair.Old.Value is null)
        {
            bool expiresAnyway = pair.New.Expires <= clock.GetUtcNow() + RestoreComparison.ClockRoom;
            return !expiresAnyway && pair.New.Revision < promotion.PromotedRevision;
        }

        if (RowDiff.HaveSameValue(pair.Old, pair.New) && RowDiff.ExpireTogether(pair.Old, pair.New))
        {
            return false;
        }

        // A touch keeps the revision, so only the later expiry shows at which site the last one was.
        bool wasTouched = !isOverwritten && pair.Old.Expires > pair.New.Expires;
        return wasTouched || pair.Old.Revision > KeptRevisionOf(pair.Key.Span);
    }

    private IAsyncEnumerable<KvViewRow> ReadValuesAsync(KvView view, CancellationToken cancellationToken) => view
        .ReadRowsAsync(cancellationToken)
        .Select(row => LeasedRows.AsDataUnlessLock(row, clock.GetUtcNow()))
        .Where(static row => row is { Value: not null, Lease: null } && !StandbyKeys.IsOwn(row.Key.Span));

    private ulong KeptRevisionOf(ReadOnlySpan<byte> key) =>
        _kept.Within(KeyInterval.Of(key, [.. key, 0])).Max(static span => span.Revision);
}
