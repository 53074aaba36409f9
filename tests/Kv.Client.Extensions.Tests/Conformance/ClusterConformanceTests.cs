using Kv.Client.Admin;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests.Conformance;

/// <summary>A real store.</summary>
public sealed class ClusterConformanceTests(ClusterConformanceTests.Store store)
    : ClientConformance, IClassFixture<ClusterConformanceTests.Store>
{
    protected override IKvClient Kv => store.Cluster.Client;

    public override async ValueTask InitializeAsync() => await Kv.DeleteRangeAsync(KvRange.All, Ct);

    public override ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public sealed class Store : IAsyncLifetime
    {
        public KvTestCluster Cluster { get; private set; } = null!;

        public ValueTask InitializeAsync() => TestScope.StartFixtureAsync(async () =>
        {
            Cluster = await KvTestCluster.StartAsync(storeCount: 1);
            await using var admin = new KvAdmin(Cluster.Addresses, TimeSpan.FromMinutes(2));
            await admin.SplitAsync("m");
        });

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
