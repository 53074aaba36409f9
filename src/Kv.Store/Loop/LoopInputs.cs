namespace Kv.Store.Loop;

/// <summary>What the raft loop works with: made by the store, used by several loops.</summary>
internal sealed record LoopInputs
{
    public required StoreContext Context { get; init; }

    public required RegionTable Table { get; init; }

    public required ApplyLoops Apply { get; init; }

    public required SpillPace Spills { get; init; }

    public required ReadLoops Reads { get; init; }

    public required LogWriter Writer { get; init; }

    public required SurveyPump Surveys { get; init; }

    public required KnownStores Stores { get; init; }

    public required OwnLives Lives { get; init; }

    public required StoreMarks Marks { get; init; }

    public required RegionClock RegionClock { get; init; }

    /// <summary>Submits a request to this store without forwarding it.</summary>
    public required Action<Protocol.V1.Request, IResponseSink> SubmitHere { get; init; }
}
