using Google.Protobuf;
using Kv.Client;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>
/// Lays some steps over the rows of a restore point. A key gets its row of the last step that has one, so the cost does
/// not depend on how often the cluster was written. Any thread may use it.
/// </summary>
internal sealed class Replay
{
    private readonly StepFile[] _files;
    private readonly long _first;
    private readonly ArchivedStep _last;

    /// <summary>For each key, the last step that has cleared it; 0 = none has.</summary>
    private readonly RevisionMap _cleared;

    /// <param name="chain">Has the steps.</param>
    /// <param name="first">The first step after the restore point.</param>
    /// <param name="last">The step whose state is wanted.</param>
    public Replay(StepChain chain, long first, ArchivedStep last)
    {
        (_first, _last) = (first, last);
        _files = [.. chain.FilesOf(first, last.Number)];
        _cleared = _files.SelectMany(static file => file.Summary.Clears).Where(clear => Includes(clear.Step))
            .Aggregate(RevisionMap.Zero, static (map, clear) => map.With(clear.Keys, (ulong)clear.Step));
    }

    /// <summary>The row without its value, if that had expired. Its delete follows in a later step.</summary>
    public static KvViewRow AsOf(KvViewRow row, DateTimeOffset time) =>
        row.Expires <= time ? new KvViewRow { Key = row.Key, Sequence = row.Sequence } : row;

    /// <param name="pointRows">In key order.</param>
    /// <param name="range">The keys whose steps are read.</param>
    public IAsyncEnumerable<KvViewRow> ApplyAsync(IAsyncEnumerable<KvViewRow> pointRows, KvRange range) => RowDiff
        .OverlayAsync(pointRows.Where(row => ClearedAt(row) == 0), ReadNewest(range).ToAsyncEnumerable())
        .Select(row => AsOf(row, _last.ExpiryTime))
        .Where(static row => !RowDiff.IsEmpty(row));

    private bool Includes(long step) => step >= _first && step <= _last.Number;

    private long ClearedAt(KvViewRow row) =>
        _cleared.IsZero ? 0 : (long)_cleared[UnsafeByteOperations.UnsafeWrap(row.Key)];

    private IEnumerable<KvViewRow> ReadNewest(KvRange range)
    {
        KvViewRow? newest = null;
        foreach ((long step, KvViewRow row) in StepMerge.Read(_files, range))
        {
            if (newest is not null && !newest.Key.Span.SequenceEqual(row.Key.Span))
            {
                yield return newest;
                newest = null;
            }

            if (Includes(step) && step >= ClearedAt(row))
            {
                newest = row;
            }
        }

        if (newest is not null)
        {
            yield return newest;
        }
    }
}
