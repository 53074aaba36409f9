namespace Kv.Cluster.Tests.Packages;

/// <summary>Tests that run eng/packages.sh, which writes into the projects' directories: one at a time.</summary>
[CollectionDefinition(nameof(Packing))]
public sealed class Packing;
