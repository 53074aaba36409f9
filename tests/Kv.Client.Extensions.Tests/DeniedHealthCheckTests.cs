using Kv.Client.Services;
using Kv.Client.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Kv.Client.Extensions.Tests;

public sealed class DeniedHealthCheckTests
{
    [Theory]
    [InlineData(false, HealthStatus.Healthy)]
    [InlineData(true, HealthStatus.Unhealthy)]
    public async Task UserWhoMayNotReadTheKey_IsHealthyOnlyWhilePlacementResponds(bool isDown, HealthStatus expected)
    {
        await using var fake = new KvFake();
        var check = new KvHealthCheck(new DeniedReads(fake.Client, isDown));
        var context = new HealthCheckContext { Registration = new("kv", check, failureStatus: null, tags: null) };

        HealthCheckResult result = await check.CheckHealthAsync(context, TestContext.Current.CancellationToken);

        Assert.Equal(expected, result.Status);
    }

    private sealed class DeniedReads(IKvClient inner, bool isDown) : DelegatingKvClient(inner)
    {
        public override ValueTask<bool> ExistsAsync(
            KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
            throw KvAccessDeniedException.Of(new() { InvalidRequest = new() { Denied = Protocol.V1.Denial.NoRight } })!;

        public override ValueTask<IReadOnlyList<KvStoreInfo>> StoresAsync(
            CancellationToken cancellationToken = default) =>
            isDown ? throw new KvTimeoutException("placement has no leader") : base.StoresAsync(cancellationToken);
    }
}
