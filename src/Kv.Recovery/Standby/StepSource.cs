// Owns how steps are cut from a cluster, for a standby and for an archive. The watch names the keys that have changed,
// and a view supplies their rows. Invariant: every key that differs between the last step's view and a later one is
// marked (Standby law).
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <summary>The view of one step.</summary>
/// <param name="View">Open until it is disposed.</param>
/// <param name="Time">By the service's clock. The view has no write that was made after it.</param>
/// <param name="Stamp">What the regions remember of the view.</param>
internal sealed record StepView(PrimaryView View, DateTimeOffset Time, ulong Stamp) : IAsyncDisposable
{
    public ViewReader Reader => View.Reader;

    public ValueTask DisposeAsync() => View.DisposeAsync();
}

internal sealed class StepSource(IPrimary primary, StepOptions options) : IAsyncDisposable
{
    private ChangeTracker? _tracker;

    /// <summary>The marks of a step stay here until it is known to be committed.</summary>
    private ChangeMarks _unsent = new(options.MarkBytesMax);

    /// <summary>Marks since the last step are missing, so the next one asks the cluster for them again.</summary>
    private bool _mustCatchUp;

    public StepPace Pace { get; } = new(options);

    public bool IsTracking => _tracker is not null;

    public ChangeTracker Tracker => _tracker!;

    public bool HasChanges => _mustCatchUp || !_unsent.IsEmpty || Tracker.HasMarks;

    /// <summary>A row for each key, in key order. That of an absent key has only the key.</summary>
    public static async IAsyncEnumerable<ViewRow> ReadKeysAsync(
        ViewReader view, IEnumerable<ByteString> keys, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ByteString[] sorted = ViewReader.Sort(keys);
        await using IAsyncEnumerator<ViewRow> rows =
            view.ReadSortedAsync(sorted, sequences: true, cancellationToken).GetAsyncEnumerator(cancellationToken);
        bool hasRow = await rows.MoveNextAsync();
        foreach (ByteString key in sorted)
        {
            if (hasRow && rows.Current.Key.Span.SequenceEqual(key.Span))
            {
                yield return rows.Current;
                hasRow = await rows.MoveNextAsync();
            }
            else
            {
                yield return new ViewRow { Key = key };
            }
        }

        Invariant.Require(!hasRow);
    }

    /// <param name="from">The cursor of the last step; null = from now.</param>
    public async Task TrackAsync(KvCursor? from)
    {
        await DisposeAsync();
        _tracker = new ChangeTracker(primary, from, options.MarkBytesMax);
    }

    public void Mark(KeyInterval range) => _unsent.Add(range);

    /// <param name="readerId">Of the standby or archive, by which the regions remember its stamps.</param>
    /// <param name="previousStamp">Of the last step; 0 = there is none.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<StepView> OpenViewAsync(ulong readerId, ulong previousStamp, CancellationToken cancellationToken)
    {
        // What is marked by now is in the view. What is marked later may not be, so it stays for the next step too.
        Tracker.MoveTo(_unsent);
        Pace.BeginStep();
        ulong stamp = Math.Max((ulong)options.Clock.GetUtcNow().UtcTicks, previousStamp + 1);
        var mark = new StandbyView { StandbyId = readerId, Stamp = stamp, PreviousStamp = previousStamp };
        PrimaryView view = await primary.OpenViewAsync(mark, Pace.AddPause, cancellationToken);
        DateTimeOffset time = options.Clock.GetUtcNow();
        return new StepView(view, time, stamp);
    }

    /// <summary>Passes on all marks of the step, as many at a time as the memory holds. They may repeat.</summary>
    /// <param name="view">Of the step.</param>
    /// <param name="last">The cursor of the step before; null = there is none.</param>
    /// <param name="write">Writes the view's rows of the marks.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task TakeMarksAsync(
        StepView view, KvCursor? last, Func<ChangeMarks, Task> write, CancellationToken cancellationToken)
    {
        await Tracker.SyncAsync(cancellationToken);
        _mustCatchUp |= !Tracker.TryCopyTo(_unsent);
        if (_mustCatchUp)
        {
            await CatchUpAsync(view.Reader.Cursor, last, write, cancellationToken);
        }

        await write(_unsent);
    }

    public void OnCommitted()
    {
        _unsent = new ChangeMarks(options.MarkBytesMax);
        _mustCatchUp = false;
    }

    public ValueTask DisposeAsync() => _tracker?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task CatchUpAsync(
        KvCursor view, KvCursor? last, Func<ChangeMarks, Task> write, CancellationToken cancellationToken)
    {
        options.Log("catching up: more keys have changed than one step remembers");
        await TrackAsync(view);
        await Tracker.SyncAsync(cancellationToken);
        var marks = new ChangeMarks(options.MarkBytesMax / 8);
        await foreach (KvChanges batch in primary.WatchAsync(last, cancellationToken))
        {
            marks.Add(batch.Response.Changes);
            if (marks.IsFull || batch.IsCurrent)
            {
                await write(marks);
                marks = new ChangeMarks(options.MarkBytesMax / 8);
            }

            if (batch.IsCurrent)
            {
                return;
            }
        }

        throw Invariant.Unreachable("a watch has ended without an error");
    }
}
