// Owns the steps from a primary to its standby, which a StepSource cuts. Invariant: a step's header commits last, and
// only if the primary has the history of the step before (Standby law).
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <param name="primary">The cluster to copy.</param>
/// <param name="standby">The cluster that gets the steps.</param>
/// <param name="options">Those of this process.</param>
/// <param name="held">The fencing key that a switchover has taken; null = the sender takes its own.</param>
internal sealed class Sender(IPrimary primary, IStandby standby, StandbyOptions options, Fence? held = null)
    : IAsyncDisposable
{
    private readonly Fence _fence = held ?? new(standby, StandbyKeys.SendFence, options.Process);
    private readonly StepSource _source = new(primary, options);
    private StandbyRole _role = null!;
    private SentSteps _sent = null!;
    private ulong _standbyId;

    /// <inheritdoc cref="StepWriter.OnRow"/>
    public Action<ViewRow>? OnRow { get; init; }

    private ChangeTracker Tracker => _source.Tracker;

    private KvCursor? LastCursor => _sent.Cursor is { } cursor ? KvCursor.Parse(cursor) : null;

    private bool HasChanges => _sent.WholeAt is null || _source.HasChanges;

    /// <summary>Sends steps until it is cancelled.</summary>
    /// <exception cref="RecoveryException">It must not go on.</exception>
    public Task RunAsync(CancellationToken cancellationToken) => options.RetryAsync(
        async () =>
        {
            await BeginAsync(cancellationToken);
            options.Log($"sending from step {_sent.Number + 1} on");
            await ConfirmAsync(cancellationToken);
            while (true)
            {
                await TurnAsync(cancellationToken);
            }
        },
        cancellationToken);

    /// <summary>Sends one step, with every write that was acknowledged before the call.</summary>
    /// <param name="inspect">Gets the step's view, after its rows were read.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task SendOnceAsync(Func<ViewReader, Task>? inspect, CancellationToken cancellationToken)
    {
        if (!_source.IsTracking)
        {
            await BeginAsync(cancellationToken);
        }

        await SendStepAsync(inspect, cancellationToken);
    }

    public ValueTask DisposeAsync() => _source.DisposeAsync();

    /// <summary>Also after each failure. Nothing is written before the primary is known to be the right one.</summary>
    private async Task BeginAsync(CancellationToken cancellationToken)
    {
        if (!_source.IsTracking)
        {
            StandbyState first = await StandbyState.ReadAsync(standby, cancellationToken);
            _standbyId = await standby.GetClusterIdAsync(cancellationToken);
            _role = first.Role;
            _sent = first.Sent;
            await _source.TrackAsync(LastCursor);
        }

        await Tracker.SyncAsync(cancellationToken);
        _role.RequirePrimary(Tracker.ClusterId);
        StandbyState state = held is null
            ? await _fence.TakeAsync(RequireSameStandby, cancellationToken)
            : await StandbyState.ReadAsync(standby, cancellationToken);
        RequireSameStandby(state);
        if (_sent.Cursor is null && state.Sent.Cursor is { } sentMeanwhile)
        {
            // The watch has begun from now, which may be after the view of that step.
            await _source.TrackAsync(KvCursor.Parse(sentMeanwhile));
        }

        _sent = state.Sent;
        await _fence.DeleteAsync(KvRange.Prefix(StandbyKeys.Step(_role.Id, _sent.Number + 1)), cancellationToken);
    }

    private void RequireSameStandby(StandbyState state)
    {
        if (state.Role.Id != _role.Id)
        {
            throw RecoveryException.Failure("'kvctl standby init' has run again; start this service again");
        }

        if (state.Sent.Halted is { } reason)
        {
            throw RecoveryException.Failure(reason);
        }
    }

    private ulong OtherThanOwn(ulong cluster) => cluster == _standbyId ? 0 : cluster;

    private async Task TurnAsync(CancellationToken cancellationToken)
    {
        if (HasChanges)
        {
            await options.PauseAsync(_source.Pace.TimeLeft, cancellationToken);
            await SendStepAsync(inspect: null, cancellationToken);
        }
        else if (!Tracker.IsFollowing
            || (options.Clock.GetUtcNow() - _sent.CurrentAt).Duration() >= options.IdleInterval)
        {
            await ConfirmAsync(cancellationToken);
        }
        else
        {
            await options.PauseAsync(StepOptions.IdleLook, cancellationToken);
        }
    }

    /// <summary>
    /// Notes that the standby is current, if nothing has changed. It needs no view, so no writer pauses.
    /// </summary>
    private async Task ConfirmAsync(CancellationToken cancellationToken)
    {
        DateTimeOffset began = options.Clock.GetUtcNow();
        await Tracker.SyncAsync(cancellationToken);
        await MarkMismatchAsync(cancellationToken);
        if (!HasChanges)
        {
            ulong successor = await primary.FindSuccessorAsync(cancellationToken);
            await CommitAsync(
                _sent with { CurrentAt = began, Successor = OtherThanOwn(successor) }, [], cancellationToken);
        }
    }

    /// <summary>Marks the range that apply has last found to differ, and returns the count of such ranges.</summary>
    private async Task<long> MarkMismatchAsync(CancellationToken cancellationToken)
    {
        AppliedSteps? applied =
            await StandbyRecords.ReadAsync<AppliedSteps>(standby, StandbyKeys.Applied, cancellationToken);
        if (applied is { Mismatch: { } range } && applied.MismatchCount > _sent.RepairCount)
        {
            _source.Mark(range.ToInterval());
        }

        return applied?.MismatchCount ?? 0;
    }

    private async Task SendStepAsync(Func<ViewReader, Task>? inspect, CancellationToken cancellationToken)
    {
        await options.WaitForSpaceAsync(standby, cancellationToken);
        long repairCount = await MarkMismatchAsync(cancellationToken);
        await using StepView view = await _source.OpenViewAsync(_standbyId, _sent.ViewStamp, cancellationToken);
        (DateTimeOffset time, ulong stamp) = (view.Time, view.Stamp);
        await RequireSuccessorAsync(view.Reader, cancellationToken);

        long number = _sent.Number + 1;
        await using var writer = new StepWriter(view.Reader, standby, _fence, _role, number, options) { OnRow = OnRow };
        await _source.TakeMarksAsync(
            view, LastCursor, marks => writer.WriteAsync(marks, cancellationToken), cancellationToken);
        var rest = KeyInterval.Of(_sent.NextKey, []);
        var header = new StepHeader(time, ChunkCount: 0, IsWhole: true);
        byte[]? nextKey;
        if (_sent.WholeAt is null)
        {
            nextKey = await writer.WriteRangesAsync(StandbyKeys.Outside(rest), options.CopyBytes, cancellationToken);
            header = header with { IsWhole = nextKey is null };
        }
        else
        {
            (nextKey, uint digest) = await DigestAsync(view.Reader, rest, cancellationToken);
            header =
                header with { Checked = new StoredRange(rest.Start.ToByteArray(), nextKey ?? []), Digest = digest };
        }

        await writer.FinishAsync();
        await (inspect?.Invoke(view.Reader) ?? Task.CompletedTask);
        SentSteps next = _sent with
        {
            Number = number,
            CurrentAt = time,
            Cursor = view.Reader.Cursor.ToString(),
            ViewStamp = view.Reader.Parts.All(static part => part.Opened.Standby is not null) ? stamp : 0,
            WholeAt = _sent.WholeAt ?? (header.IsWhole ? time : null),
            NextKey = nextKey,
            RepairCount = repairCount,
            PauseMs = _source.Pace.Pause.TotalMilliseconds,
            IntervalMs = _source.Pace.Interval.TotalMilliseconds,
        };
        byte[] stored = StandbyRecords.Write(header with { ChunkCount = writer.ChunkCount });
        await CommitAsync(next, [StandbyKeys.Row(StandbyKeys.Header(_role.Id, number), stored)], cancellationToken);
        _source.OnCommitted();
    }

    /// <summary>
    /// A primary that has lost writes, or follows another cluster itself, would overwrite better data.
    /// </summary>
    private async Task RequireSuccessorAsync(ViewReader view, CancellationToken cancellationToken)
    {
        _role.RequirePrimary(view.Cursor.ClusterId);
        ulong successor = OtherThanOwn(PrimaryView.SuccessorOf(view));
        if (successor != _sent.Successor)
        {
            await CommitAsync(_sent with { Successor = successor }, [], cancellationToken);
        }

        if (await view.ReadKeysAsync([ByteString.CopyFromUtf8(StandbyKeys.Role)], sequences: false, cancellationToken)
            .AnyAsync(cancellationToken))
        {
            throw RecoveryException.Failure(
                $"the cluster of --primary has the key {StandbyKeys.Role}, so it is a standby itself, and is not "
                    + $"copied; if someone has only copied keys below {StandbyKeys.Prefix} there, delete them");
        }

        if (PrimaryHistory.WhyLost(_sent, view.Parts) is { } reason)
        {
            // Recorded, because later writes would raise the primary's revisions and hide it.
            await CommitAsync(_sent with { Halted = reason }, [], cancellationToken);
            throw RecoveryException.Failure(reason);
        }
    }

    private async Task<(byte[]? NextKey, uint Digest)> DigestAsync(
        ViewReader view, KeyInterval rest, CancellationToken cancellationToken)
    {
        var digest = new RangeDigest();
        long bytes = 0;
        foreach (KvRange range in StandbyKeys.Outside(rest))
        {
            await foreach ((_, ViewRow row) in view.ReadRangeAsync(range, sequences: false, cancellationToken))
            {
                if (bytes >= options.CompareBytes)
                {
                    return (row.Key.ToByteArray(), digest.Value);
                }

                bytes += row.Key.Length + row.Value.Length;
                digest.Add(StepWriter.ValueOf(row, options.Clock.GetUtcNow()));
            }
        }

        return (null, digest.Value);
    }

    private async Task CommitAsync(SentSteps sent, KvViewRow[] more, CancellationToken cancellationToken)
    {
        sent = sent with { PrimaryLimits = primary.Limits };
        await _fence.CommitAsync(
            [StandbyKeys.Row(StandbyKeys.Sent, StandbyRecords.Write(sent)), .. more], cancellationToken);
        if (_sent.WholeAt is null && sent.WholeAt is not null)
        {
            options.Log("the first copy is sent, so the standby can be promoted");
        }

        bool isNews = sent.Halted is not null || sent.PrimaryLimits != _sent.PrimaryLimits
            || sent.WholeAt != _sent.WholeAt || sent.Successor != _sent.Successor;
        _sent = sent;
        if (isNews)
        {
            await StandbyState.ReportAsync(standby, options, cancellationToken);
        }
    }
}
