// The other classes run first, one at a time, beside the other test projects. Meanwhile the runtime optimizes the
// simulator's code. More threads would take the CPU from its compiler, and spend it on unoptimized code.
[assembly: CollectionBehavior(MaxParallelThreads = 1)]

namespace Kv.Simulation.Tests;

/// <summary>Tests that start a thread for each core. They run last.</summary>
[CollectionDefinition(DisableParallelization = true)]
public sealed class AllCores;
