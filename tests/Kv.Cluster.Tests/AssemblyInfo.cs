// Four at a time keep two cores busy. What judges the machine's time or starts programs that choose ports of their own
// runs when the others are done (Alone).
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
[assembly: TestCollectionOrderer(typeof(Kv.Cluster.Tests.LongestFirst))]
[assembly: NeedsLinux("sessions, signals and /proc; the tour and the self-test run real stores here")]

namespace Kv.Cluster.Tests;

/// <summary>Tests that need the machine for themselves.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
