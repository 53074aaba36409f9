namespace Kv.Client.Extensions.Tests;

/// <summary>
/// Tests that have the process to themselves. Real stores share its thread pool, and thirty that start hold up
/// everybody else's timers for seconds; and what other tests allocate would be counted.
/// </summary>
[CollectionDefinition(nameof(AloneCollection), DisableParallelization = true)]
public sealed class AloneCollection;
