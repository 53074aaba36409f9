// Owns the steps from a cluster into its archive. Invariant: a step continues the last one only if the cluster's
// history does, and otherwise it begins a new timeline (Archive law).
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Engine.Files;
using Kv.Recovery.Standby;
using Kv.Recovery.Text;

namespace Kv.Recovery.Archive;

/// <summary>What the archiver has reached.</summary>
/// <param name="Tip">The last step.</param>
/// <param name="CurrentAt">The archive has every write that was acknowledged before this time.</param>
internal sealed record ArchiveProgress(ArchiveTip Tip, DateTimeOffset CurrentAt);

/// <param name="cluster">The cluster to archive.</param>
/// <param name="directory">Where the steps go.</param>
/// <param name="keeper">Makes room for them.</param>
/// <param name="options">Those of this process.</param>
internal sealed class Archiver(
    IPrimary cluster, ArchiveDirectory directory, ArchiveKeeper keeper, ArchiveOptions options) : IAsyncDisposable
{
    /// <summary>Bounds the memory of a step, which is about 4 GiB of rows with short keys.</summary>
    private const int IndexBytesMax = 8 << 20;

    private StepSource _source = new(cluster, options);

    /// <summary>Null = the next step begins a timeline.</summary>
    private ArchiveTip? _tip;

    /// <summary>Of the newest step; null = there is none.</summary>
    private ulong? _archivedClusterId;

    private TimeSpan _uptime;
    private long _uptimeAt;
    private long? _confirmedAt;
    private bool _hasBeenDown;
    private volatile bool _isStepWanted;
    private volatile ArchiveProgress? _progress;
    private volatile string? _problem;

    /// <summary>Null = this process has neither archived nor confirmed a step yet. Safe from any thread.</summary>
    public ArchiveProgress? Progress => _progress;

    /// <summary>Why it archives nothing at present; null = it does. Safe from any thread.</summary>
    public string? Problem => _problem;

    /// <summary>
    /// Asks for a step even if nothing changes: a restore point needs one after it. Safe from any thread.
    /// </summary>
    public void RequestStep() => _isStepWanted = true;

    /// <summary>Archives until it is cancelled, through outages and full disks.</summary>
    /// <exception cref="KvException">The seeds lead to a new cluster, so the client cannot be used any
    /// more.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await BeginAsync(cancellationToken);
                while (true)
                {
                    await TurnAsync(cancellationToken);
                }
            }
            catch (Exception cause) when (StepOptions.MayPass(cause) || cause is StorageException or RecoveryException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                string problem = FileFailures.Explain(cause) ?? cause.Message;
                if (problem != _problem)
                {
                    options.Log($"trying again: {problem}");
                }

                _problem = problem;
                await options.PauseAsync(StepOptions.RetryPause, cancellationToken);
            }
        }
    }

    public ValueTask DisposeAsync() => _source.DisposeAsync();

    /// <summary>Also after each failure, since a step may have been added after all, or by another service.</summary>
    private async Task BeginAsync(CancellationToken cancellationToken)
    {
        ArchiveTip? tip;
        using (var archive = StepArchive.Open(directory, backups: []))
        {
            tip = ArchiveTip.Find(directory, archive, options.Log);
            _uptime = archive.Chains.Select(static chain => chain.Last.Uptime).Append(_uptime).Max();
            _archivedClusterId = archive.Chains.LastOrDefault()?.ClusterId;
        }

        _hasBeenDown = true;
        if (!_source.IsTracking || (tip?.Timeline, tip?.Stamp) != (_tip?.Timeline, _tip?.Stamp))
        {
            await TrackAsync(tip);
        }

        await _source.Tracker.SyncAsync(cancellationToken);

        // An outage does not age the steps, which may be needed most after it.
        _uptimeAt = options.Clock.GetTimestamp();
    }

    private async Task TrackAsync(ArchiveTip? from)
    {
        await _source.DisposeAsync();
        _source = new StepSource(cluster, options);
        _tip = from;
        await _source.TrackAsync(from?.Cursor);
    }

    private async Task TurnAsync(CancellationToken cancellationToken)
    {
        if (_tip is null || _hasBeenDown || _isStepWanted || _source.HasChanges)
        {
            await options.PauseAsync(_source.Pace.TimeLeft, cancellationToken);
            if (await TryStepAsync(cancellationToken) is { } reason)
            {
                await EndTimelineAsync(reason, cancellationToken);
            }
        }
        else if (!_source.Tracker.IsFollowing || _confirmedAt is not { } confirmedAt
            || options.Clock.GetElapsedTime(confirmedAt) >= options.IdleInterval)
        {
            await ConfirmAsync(_tip, cancellationToken);
        }
        else
        {
            await options.PauseAsync(StepOptions.IdleLook, cancellationToken);
        }
    }

    /// <summary>Notes that the archive is current, if nothing has changed. It needs no view.</summary>
    private async Task ConfirmAsync(ArchiveTip tip, CancellationToken cancellationToken)
    {
        DateTimeOffset began = options.Clock.GetUtcNow();
        await _source.Tracker.SyncAsync(cancellationToken);
        if (!_source.HasChanges)
        {
            directory.Confirm(tip.Timeline, tip.Number, began);
            OnCurrent(tip, began);
        }
    }

    /// <summary>The end is durable first: the next view raises the stamps, which would hide a loss of writes.</summary>
    private async Task EndTimelineAsync(string reason, CancellationToken cancellationToken)
    {
        if (_tip is { } tip)
        {
            directory.End(tip.Timeline);
            options.Log($"timeline {tip.Timeline.Number} ends, and stays in the archive: {reason}");
        }

        await TrackAsync(from: null);
        await _source.Tracker.SyncAsync(cancellationToken);
    }

    /// <summary>Returns why the timeline cannot continue; null = the step is archived.</summary>
    private async Task<string?> TryStepAsync(CancellationToken cancellationToken)
    {
        ArchiveTip? last = _tip;
        TimelineId timeline = last?.Timeline ?? NextTimeline();
        long number = (last?.Number ?? 0) + 1;
        var name = new StepName(timeline, number, number);
        keeper.RequireRoom(pendingBytes: 0);
        bool wasWanted = _isStepWanted;
        await using StepView view = await _source.OpenViewAsync(timeline.ReaderId, last?.Stamp ?? 0, cancellationToken);
        await ArchivableState.RequireAsync(view.Reader, _archivedClusterId, cancellationToken);
        if (last?.WhyNotContinuedBy(view.Reader) is { } reason)
        {
            return reason;
        }

        using StepFileWriter file = directory.Begin(name, options);
        var rows = new StepRowWriter(view.Reader, file, number, () => CheckSize(file));
        try
        {
            await _source.TakeMarksAsync(
                view, last?.Cursor, marks => rows.WriteAsync(marks, cancellationToken), cancellationToken);
        }
        catch (StepTooLargeException)
        {
            return "so much has changed since its last step that a new restore point takes less space";
        }

        KvCursor cursor = view.Reader.Cursor;
        ArchivedStep step = Describe(view, number);
        var summary = new StepSummary(name, cursor.ClusterId, last?.Stamp ?? 0, view.Stamp, [step], rows.Clears);
        file.Finish(summary, [cursor.Revisions]);
        if (!directory.TryAppend(file, name, step.Time))
        {
            throw RecoveryException.Failure($"another service writes to {directory.Folder}, or its last file is gone");
        }

        keeper.OnAdded(file.Bytes);
        _source.OnCommitted();
        _isStepWanted &= !wasWanted;
        _hasBeenDown = false;
        OnCurrent(new ArchiveTip(timeline, number, cursor, view.Stamp), step.Time);
        return null;
    }

    private ArchivedStep Describe(StepView view, long number)
    {
        long now = options.Clock.GetTimestamp();
        _uptime += options.Clock.GetElapsedTime(_uptimeAt, now);
        _uptimeAt = now;

        // Rounded up, since the step must have no write that was made after its time.
        return new ArchivedStep(
            number, TimeText.RoundUpToMs(view.Time),
            ViewReader.TimeOf(view.Reader.Parts.Max(static part => part.RegionTime)), _uptime)
        {
            FollowsDowntime = _hasBeenDown,
        };
    }

    private void OnCurrent(ArchiveTip tip, DateTimeOffset time)
    {
        if (_problem is not null || _progress?.Tip.Timeline != tip.Timeline)
        {
            options.Log(
                $"archiving cluster {new ClusterId(tip.Cursor.ClusterId)} in timeline {tip.Timeline.Number}, which has "
                    + $"reached step {tip.Number}");
        }

        _tip = tip;
        _archivedClusterId = tip.Cursor.ClusterId;
        _confirmedAt = options.Clock.GetTimestamp();
        _progress = new ArchiveProgress(tip, time);
        _problem = null;
    }

    private TimelineId NextTimeline() => directory.ListTimelines() is [.., var newest]
        ? newest with { Number = newest.Number + 1 }
        : new TimelineId(Number: 1, Archive: Crc32C.Compute(System.Text.Encoding.UTF8.GetBytes(options.Process)));

    private void CheckSize(StepFileWriter file)
    {
        if (file.Bytes > options.StepBytesMax || file.IndexBytes > IndexBytesMax)
        {
            throw new StepTooLargeException();
        }

        keeper.RequireRoom(file.Bytes);
    }

    private sealed class StepTooLargeException : Exception;
}
