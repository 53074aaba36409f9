using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Recovery.Data;

namespace Kv.Recovery.Standby;

/// <summary>The service send: it sends steps, records the primary's users, and demotes a former primary.</summary>
internal sealed class SendService(
    IStandby standby, Func<CancellationToken, ValueTask<IKvData>> openPrimary, Func<KvAdmin> openPrimaryAdmin,
    StandbyOptions options)
{
    public static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(5);

    /// <summary>Runs until it is cancelled.</summary>
    /// <exception cref="RecoveryException">It must not go on.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var former = new FormerPrimary(standby, UsePrimaryAsync, options);
        Task demoting = former.RunAsync(ending.Token);
        Task reviewing = ReviewAsync(ending.Token);
        try
        {
            await options.RetryAsync(() => SendAsync(cancellationToken), cancellationToken);
        }
        catch (RecoveryException)
        {
            if (await former.IsPromotedAsync(cancellationToken))
            {
                await demoting;
            }

            throw;
        }
        finally
        {
            await ending.CancelAsync();
            await Task.WhenAll(demoting, reviewing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SendAsync(CancellationToken cancellationToken)
    {
        await using IKvData source = await openPrimary(cancellationToken);
        await using var sender = new Sender(new ClusterPrimary(source.Client), standby, options);
        await sender.RunAsync(cancellationToken);
    }

    private async Task UsePrimaryAsync(
        DemotionGrant? grant, Func<IPrimary, Task> work, CancellationToken cancellationToken)
    {
        await using IKvData source = await openPrimary(cancellationToken);
        await work(new ClusterPrimary(source.Client, grant));
    }

    private async Task ReviewAsync(CancellationToken cancellationToken)
    {
        await using KvAdmin admin = openPrimaryAdmin();
        var access = new PairAccess(standby, admin);
        while (true)
        {
            try
            {
                if (await StandbyRecords.ReadAsync<StandbyRole>(standby, StandbyKeys.Role, cancellationToken)
                    is { Phase: StandbyPhase.Following } role)
                {
                    await access.ReviewAsync(role, cancellationToken);
                }
            }
            catch (KvException)
            {
                // The sender logs an outage, and without the right to monitor, the users stay unknown.
            }

            await options.PauseAsync(ReviewInterval, cancellationToken);
        }
    }
}
