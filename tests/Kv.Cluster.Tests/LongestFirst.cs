using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Cluster.Tests;

/// <summary>Starts the longest classes first, so that none of them runs alone at the end of the long tier.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly Type[] Longest =
    [
        typeof(Embedded.FirstUseTests), typeof(Standby.StandbyTests), typeof(Foreign.GatewayTests),
        typeof(Foreign.PythonPackageTests), typeof(Deployment.DeployPageTests), typeof(Deployment.KubernetesTests),
        typeof(Backups.ScheduledBackupTests), typeof(Platforms.WineStoreTests),
    ];

    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
        [.. testCollections.OrderByDescending(one => IsLong(one.TestCollectionDisplayName))];

    private static bool IsLong(string collection) =>
        Longest.Any(type => collection.Contains(type.FullName!, StringComparison.Ordinal));
}
