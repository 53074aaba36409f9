// Owns the order of a feed. Invariant: a consumer that applies what it gets up to the end of a step holds the state
// that the cluster had at that step (Archive law).
using Kv.Client;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>Receives a feed.</summary>
internal interface IFeedConsumer
{
    /// <summary>The keys of the range are gone, unless rows follow for them.</summary>
    /// <param name="keys">Within the feed's range.</param>
    /// <param name="isReset">The feed begins again, and all rows follow.</param>
    ValueTask ClearAsync(KeyInterval keys, bool isReset);

    /// <summary>A row without a value is a delete.</summary>
    ValueTask WriteAsync(KvViewRow row);

    ValueTask EndStepAsync(ArchiveMoment moment);
}

/// <param name="directory">Has the steps.</param>
/// <param name="readBackups">Lists the backups beside them.</param>
/// <param name="range">The keys of the feed.</param>
/// <param name="consumer">Gets the steps.</param>
internal sealed class StepFeed(
    ArchiveDirectory directory, Func<IReadOnlyList<CatalogEntry>> readBackups, KvRange range, IFeedConsumer consumer)
{
    private readonly KeyInterval _keys = KeyInterval.Of(range.Start.Span, range.End.Span);

    /// <summary>Of the last step that the consumer has; null = it has none.</summary>
    public FeedCursor? Cursor { get; set; }

    /// <summary>Passes on all rows of a moment, in place of what the consumer has.</summary>
    public async Task ResetAsync(ArchiveMoment moment, CancellationToken cancellationToken)
    {
        FinishedBackup state = moment.Open(directory.Reading);
        await consumer.ClearAsync(_keys, isReset: true);
        await foreach (KvViewRow row in state.ReadRangeAsync(range))
        {
            cancellationToken.ThrowIfCancellationRequested();
            await consumer.WriteAsync(row);
        }

        await EndStepAsync(moment);
    }

    /// <summary>
    /// Passes on the steps that follow the cursor. False = the feed has to begin again, and the newest timeline has no
    /// restore point yet.
    /// </summary>
    /// <exception cref="DamagedBackupException">A step is missing or corrupt, and no restore point follows.</exception>
    public async Task<bool> CatchUpAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (Cursor is { } cursor && await TryContinueAsync(cursor, cancellationToken)
                && directory.ListTimelines() is [.., var timeline] && timeline == cursor.Timeline)
            {
                return true;
            }
        }
        catch (DamagedBackupException)
        {
            // The reset meets it again, unless a later restore point leads past it.
        }

        using var archive = StepArchive.Open(directory, readBackups());
        StepChain? newest = archive.Timelines is [.., { Chains: [.., var chain] }] ? chain : null;
        if (newest is not { Bases.Count: > 0 })
        {
            return newest?.FaultBefore is { } before ? throw before : false;
        }

        var moment = new ArchiveMoment(newest, newest.Last);
        if (Cursor != moment.Cursor)
        {
            await ResetAsync(moment, cancellationToken);
        }

        return newest.FaultAfter is { } after ? throw after : true;
    }

    /// <summary>False = the archive does not have the cursor's step any more.</summary>
    private async Task<bool> TryContinueAsync(FeedCursor cursor, CancellationToken cancellationToken)
    {
        using var archive = StepArchive.Open(directory, backups: [], (cursor.Timeline, cursor.Step));
        if (archive.Chains.FirstOrDefault(one => one[cursor.Step]?.RegionTime.UtcTicks == cursor.RegionTicks)
            is not { } chain)
        {
            return false;
        }

        foreach (StepFile file in chain.FilesOf(cursor.Step + 1, long.MaxValue))
        {
            // A file of several steps is small, and has its rows by key. One of a single step may be of any size.
            IEnumerable<StepRow> rows = StepMerge.Read([file], range);
            ILookup<long, StepRow>? byStep = file.Name.First == file.Name.Last ? null : rows.ToLookup(one => one.Step);
            ILookup<long, ClearedRange> clears = file.Summary.Clears.ToLookup(static one => one.Step);
            foreach (ArchivedStep step in file.Summary.Steps.Where(step => step.Number > cursor.Step))
            {
                cancellationToken.ThrowIfCancellationRequested();
                await WriteAsync(new ArchiveMoment(chain, step), clears[step.Number], byStep?[step.Number] ?? rows);
            }
        }

        return chain.FaultAfter is { } fault ? throw fault : true;
    }

    private async Task WriteAsync(ArchiveMoment moment, IEnumerable<ClearedRange> clears, IEnumerable<StepRow> rows)
    {
        foreach (KeyInterval keys in clears.Select(one => one.Keys.And(_keys)).Where(static keys => !keys.IsEmpty))
        {
            await consumer.ClearAsync(keys, isReset: false);
        }

        foreach (StepRow row in rows)
        {
            await consumer.WriteAsync(Replay.AsOf(row.Row, moment.Step.ExpiryTime));
        }

        await EndStepAsync(moment);
    }

    private async Task EndStepAsync(ArchiveMoment moment)
    {
        await consumer.EndStepAsync(moment);
        Cursor = moment.Cursor;
    }
}
