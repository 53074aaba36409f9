// Owns finding the writes that a former primary has and its successor lacks, before the way back erases them.
// Invariant: a key that differs is left out only if the former primary has certainly not changed it (Failback law).
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Client;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;

namespace Kv.Recovery.Standby;

internal enum LostKind
{
    /// <summary>Only the former primary has changed the key.</summary>
    Lost,

    /// <summary>The former primary has changed it, and the new one has or may have.</summary>
    Conflict,

    /// <summary>It is not known whether the former primary has changed it.</summary>
    Unjudged,
}

/// <summary>A key that a promotion has, or may have, left in an older state.</summary>
/// <param name="Row">Gives the new primary the former one's state, unless the key changes there meanwhile.</param>
/// <param name="Kind">What is known about it.</param>
internal readonly record struct LostWrite(KeyValueRow Row, LostKind Kind);

/// <param name="former">The former primary.</param>
/// <param name="current">The cluster that has taken its place.</param>
/// <param name="promotion">Its record of that; with an empty one, every key that differs is unjudged.</param>
/// <param name="clock">For the keys under a lease.</param>
internal sealed class LostWrites(IKvClient former, IKvClient current, Pairing promotion, TimeProvider clock)
{
    private static readonly KvViewOptions WithoutPause = new() { PerRegion = true, AgeMax = TimeSpan.FromDays(1) };

    /// <summary>The former primary's revisions that the promotion has kept; null = not known.</summary>
    private readonly KvCursor? _kept =
        promotion.PromotedCursor.Length == 0 ? null : KvCursor.Parse(promotion.PromotedCursor);

    /// <summary>Reads all keys of both clusters. Locks are left out.</summary>
    public async IAsyncEnumerable<LostWrite> FindAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using KvView old = await former.OpenViewAsync(KvRange.All, WithoutPause, cancellationToken);
        await using KvView now = await current.OpenViewAsync(KvRange.All, WithoutPause, cancellationToken);

        // Revisions say nothing about a former primary that has itself lost writes which the new one has.
        bool canJudge = promotion is { PromotedRevision: > 0, IsDiverged: false }
            && PrimaryHistory.WhyLost(new SentSteps { Cursor = _kept?.ToString() }, old.Reader.Parts) is null;
        var promoted = new KvCursor(
            now.Cursor.ClusterId, RevisionMap.Zero.With(KeyInterval.All, promotion.PromotedRevision));
        RememberedDeletes oldDeletes = await ReadDeletesAsync(former, canJudge ? _kept : null, cancellationToken);
        RememberedDeletes newDeletes = await ReadDeletesAsync(current, canJudge ? promoted : null, cancellationToken);
        await foreach (RowPair pair in
            RowDiff.PairAsync(ReadDataAsync(old, cancellationToken), ReadDataAsync(now, cancellationToken)))
        {
            bool differs = !RowDiff.HaveSameValue(pair.Old, pair.New) || !RowDiff.ExpireTogether(pair.Old, pair.New);
            if (differs && (canJudge ? Judge(pair, oldDeletes, newDeletes) : LostKind.Unjudged) is { } kind)
            {
                yield return new LostWrite(RowOf(pair, kind, now.Cursor), kind);
            }
            else if (!differs && canJudge && IsWrittenAtBoth(pair))
            {
                yield return new LostWrite(RowOf(pair, LostKind.Conflict, now.Cursor), LostKind.Conflict);
            }

            if (pair.Old.Sequence > (pair.New.Sequence ?? 0))
            {
                yield return new LostWrite(
                    new KeyValueRow(pair.Key, default) { IsAbsent = true, Sequence = pair.Old.Sequence },
                    pair.New.Sequence is null ? LostKind.Lost : LostKind.Conflict);
            }
        }
    }

    private static async Task<RememberedDeletes> ReadDeletesAsync(
        IKvClient cluster, KvCursor? since, CancellationToken cancellationToken) => since is null
        ? RememberedDeletes.Unknown
        : await RememberedDeletes.ReadAsync(cluster, KvRange.All, since, cancellationToken);

    /// <summary>A touch leaves no revision, and always leaves a TTL.</summary>
    private static Changed ChangeOf(KvViewRow row, ulong since) =>
        row.Revision > since ? Changed.Yes : row.Expires is null ? Changed.No : Changed.Maybe;

    /// <summary>A key that the former primary may never have had is only named, so that no import deletes it.</summary>
    private static KeyValueRow RowOf(RowPair pair, LostKind kind, KvCursor seen)
    {
        RowCondition condition = pair.New.Value is null
            ? new RowCondition(seen.Revisions[ByteString.CopyFrom(pair.Key.Span)], IsAbsent: true)
            : new RowCondition(pair.New.Revision, IsAbsent: false) { Expires = pair.New.Expires };
        return new KeyValueRow(pair.Key, pair.Old.Value ?? default)
        {
            Expires = pair.Old.Expires,
            IsAbsent = pair.Old.Value is null,
            Condition = pair.Old.Value is null && kind == LostKind.Unjudged ? null : condition,
        };
    }

    /// <summary>Equal values can hide a lost write, as when each site has sold the last item.</summary>
    private bool IsWrittenAtBoth(RowPair pair) => pair.New.Revision > promotion.PromotedRevision
        && pair.Old.Revision > _kept?.Revisions[ByteString.CopyFrom(pair.Key.Span)];

    /// <summary>For a key that differs. Null = only the new primary has changed it.</summary>
    private LostKind? Judge(RowPair pair, RememberedDeletes oldDeletes, RememberedDeletes newDeletes)
    {
        Changed atNew = pair.New.Value is null
            ? newDeletes.Find(pair.Key.Span)
            : ChangeOf(pair.New, promotion.PromotedRevision);
        Changed atOld = pair.Old.Value is null
            ? pair.New.Revision > promotion.PromotedRevision ? oldDeletes.Find(pair.Key.Span) : Changed.Yes
            : _kept is null ? Changed.Maybe : ChangeOf(pair.Old, _kept.Revisions[ByteString.CopyFrom(pair.Key.Span)]);
        return (atOld, atNew) switch
        {
            (_, Changed.No) => LostKind.Lost,
            (Changed.Yes, _) => LostKind.Conflict,
            (Changed.Maybe, _) => LostKind.Unjudged,
            _ => null,
        };
    }

    private IAsyncEnumerable<KvViewRow> ReadDataAsync(KvView view, CancellationToken cancellationToken) => view
        .ReadRowsAsync(cancellationToken)
        .Select(row => LeasedRows.AsDataUnlessLock(row, clock.GetUtcNow()))
        .Select(static row => row is { Value: not null, Lease: null }
            ? row
            : new KvViewRow { Key = row.Key, Sequence = row.Sequence })
        .Where(static row => !StandbyKeys.IsOwn(row.Key.Span));
}
