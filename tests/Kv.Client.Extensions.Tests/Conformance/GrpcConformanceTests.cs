namespace Kv.Client.Extensions.Tests.Conformance;

/// <summary>A real store, without a framed stream.</summary>
[Sweep]
public sealed class GrpcConformanceTests(ClusterConformanceTests.Store store)
    : ClientConformance, IClassFixture<ClusterConformanceTests.Store>
{
    private KvClient _client = null!;

    protected override IKvClient Kv => _client;

    public override async ValueTask InitializeAsync()
    {
        _client = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = [.. store.Cluster.Addresses], GrpcOnly = true }, Ct);
        await Kv.DeleteRangeAsync(KvRange.All, Ct);
    }

    public override ValueTask DisposeAsync() => _client.DisposeAsync();
}
