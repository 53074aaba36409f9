// Owns the two ways to commit in one round, and the way back to two phases when a store declines or a key is held.
using Kv.Protocol.V1;

namespace Kv.Client.Core;

public sealed partial class CommitOperation
{
    // Stores before 0.5.0 reject a Decide with ranges.
    private const int OlderStoreMs = 60_000;

    // A parallel commit times out this long after the caller's deadline, so the caller's timeout is the one reported.
    private const int StageMarginMs = 1_000;

    private StageOperation? _stage;

    /// <summary>Only a first attempt can be parallel, and only one that the Holds alone decide.</summary>
    private bool TryStage(ClientPump pump)
    {
        bool isPlain = _mutations.Ranges is null && Once is null && Turn.Reservation == 0;
        bool isFirstAttempt = _stage is null && _retryCount == 0;
        int operationCount = pump.OutstandingCount - pump.Abandoned.SettlingCount;
        if (!isPlain || !isFirstAttempt || !pump.Parallel.IsWorthwhile(pump.Now, operationCount))
        {
            return false;
        }

        if (StageOperation.FindParts(_mutations, pump.Cache) is not { } parts || _mutations.IsReadOnly)
        {
            return false;
        }

        _stage = new StageOperation(_mutations, parts, ChoosePatienceMs(pump.FarthestMs))
        {
            TimeoutMs = (int)Math.Clamp(Deadline.MsSince(pump.Now) + StageMarginMs, 1, int.MaxValue),
            DelaysCleanup = _delaysSettling,
            Span = Span,
            Completed = _ => OnStaged(pump),
        };
        pump.Start(_stage);
        return true;
    }

    private void OnStaged(ClientPump pump)
    {
        if (IsCompleted)
        {
            return;
        }

        AnsweredBy = _stage!.AnsweredBy;
        Committed = _stage.Committed;
        if (Committed || _stage.Error is not null)
        {
            pump.Finish(this, _stage.Error);
        }
        else
        {
            pump.DispatchSoon(NewStart(pump));
        }
    }

    /// <summary>Starts again with intents if the leader has not checked the ranges. False = another error.</summary>
    private bool TryTakeIntents(ClientPump pump, RegionCall call, RegionError error)
    {
        bool isRejected = error.InvalidRequest is not null && KvAccessDeniedException.Of(error) is null;
        if (call != _decide || !_mutations.IsOneRound || (error.NeedsIntents is null && !isRejected))
        {
            return false;
        }

        pump.NeedsIntentsUntil = isRejected ? pump.Now.PlusMs(OlderStoreMs) : pump.NeedsIntentsUntil;
        _needsIntents = true;
        _hasYielded = Turn.Yields && error.NeedsIntents is { IsContended: true };
        if (call.MaybeExecuted)
        {
            GiveUpDecide(pump);
        }
        else
        {
            Retry(pump);
        }

        return true;
    }
}
