namespace Kv.Store.Watching;

/// <summary>The numbers of a store's watch loop.</summary>
/// <param name="ParkedCount">Polls that wait for a change.</param>
/// <param name="RingBytes">Recent changes in memory.</param>
/// <param name="CatchUpCount">Pages that were read from the engine for watchers that had fallen behind.</param>
/// <param name="ResetCount">Those of them that were resets.</param>
/// <param name="Lag">The most revisions that a poll of the last minute was behind.</param>
public readonly record struct WatchNumbers(
    int ParkedCount, long RingBytes, long CatchUpCount, long ResetCount, long Lag);
