namespace Kv.Placement;

/// <summary>How long an administrator waits for an answer. The default names no timeout.</summary>
/// <param name="Timeout">From now on; null = the caller has named none.</param>
/// <param name="Gone">Once it is canceled, what has not begun is dropped without an answer.</param>
public readonly record struct CallerWait(TimeSpan? Timeout, CancellationToken Gone);
