using Kv.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Kv.Embedded;

/// <summary>
/// Asks the other members until each is known to be in this store's cluster. Only a store that has always been alone
/// checks that itself.
/// </summary>
internal sealed class MemberWatch(HostedStore store, IOptions<KvClientOptions> options, ILoggerFactory loggers)
    : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        List<string> unconfirmed = store.Supervisor is null ? [] : [.. options.Value.Seeds.Skip(1)];
        while (unconfirmed.Count > 0)
        {
            string[]? own = await StoresAtAsync(options.Value.Seeds[0], stoppingToken).ConfigureAwait(false);
            string? conflict = null;
            foreach (string member in own is null ? [] : unconfirmed.ToArray())
            {
                string[]? others = await StoresAtAsync(member, stoppingToken).ConfigureAwait(false);
                if (others?.Intersect(own!, StringComparer.Ordinal).Any() == true)
                {
                    unconfirmed.Remove(member);
                }
                else if (others is not null)
                {
                    conflict = $"the member {member} belongs to another cluster; keep the directory of one member, "
                        + "and empty those of the others";
                }
            }

            if (conflict is not null && conflict != store.ClusterConflict)
            {
                loggers.CreateLogger(StoreLog.Category).LogError("{Conflict}", conflict);
            }

            store.ClusterConflict = conflict;
            await Task.Delay(Interval, stoppingToken).ConfigureAwait(false);
        }
    }

    /// <summary>The client addresses of all stores of a member's cluster; null = it does not say.</summary>
    private async Task<string[]?> StoresAtAsync(string member, CancellationToken cancellationToken)
    {
        try
        {
            var client = new KvClient(
                options.Value with { Seeds = [member], OperationTimeout = Interval, LoggerFactory = null });
            await using (client.ConfigureAwait(false))
            {
                IReadOnlyList<KvStoreInfo> stores = await client.StoresAsync(cancellationToken).ConfigureAwait(false);
                return stores.Count == 0 ? null : [.. stores.Select(static one => one.ClientAddress)];
            }
        }
        catch (KvException)
        {
            return null;
        }
    }
}
