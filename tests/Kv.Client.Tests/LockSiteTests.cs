using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>The client moves to another site while the response to its request for a lock is on its way.</summary>
public sealed class LockSiteTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Lock_ThatTheLeftSiteHasGranted_IsAskedForAtTheNewSite(bool isTakenThere)
    {
        await using LoopbackCluster old = await LoopbackCluster.StartAsync(1);
        await using LoopbackCluster next = await LoopbackCluster.StartAsync(1);
        (old.ClusterId, next.ClusterId) = (1, 2);
        old.Site = new Site { PartnerIds = { 2 } };
        next.Site = new Site { Mode = new() { Epoch = 1, Kind = WriteModeKind.Standby, PrimaryClusterId = 1 } };
        await using var client = new KvClient(new KvClientOptions
        {
            Seeds = [old.AddressOf(1), next.AddressOf(1)],
            OperationTimeout = TimeSpan.FromMinutes(1),
            AttemptTimeout = TimeSpan.FromSeconds(30),
        });
        var late = new LateResponse(client, async () =>
        {
            CancellationToken left = client.Sites!.Left;
            next.Site = new Site { Mode = new() { Epoch = WriteModes.FirstEpochAt(5UL << 32) }, PartnerIds = { 1 } };
            await Wait.UntilAsync(() => Task.FromResult(left.IsCancellationRequested ? null : "it has not moved"));
            if (isTakenThere)
            {
                await client.PutAsync("job", "rival", Ct);
            }
        });

        await using KvLock? held =
            await late.TryLockAsync("job", new KvLockOptions { TimeToLive = TimeSpan.FromHours(1), Owner = "me" }, Ct);

        Assert.Equal(isTakenThere ? null : true, held?.IsHeld);
        Assert.Equal(isTakenThere ? "rival" : "me", await client.LockOwnerAsync("job", Ct));
    }

    /// <summary>The loopback stores have no leases, so the lock's key is an ordinary one.</summary>
    private sealed class LateResponse(IKvClient inner, Func<Task> meanwhile) : DelegatingKvClient(inner)
    {
        private Task? _meanwhile;

        public override async ValueTask<ConditionalReceipt> PutIfAbsentAsync(
            KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default)
        {
            ConditionalReceipt receipt = await base.PutIfAbsentAsync(key, value, PutOptions.Default, cancellationToken);
            await (_meanwhile ??= meanwhile());
            return receipt;
        }
    }
}
