using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Recovery.Data;

namespace Kv.Recovery.Backup;

/// <summary>What a backup holds of a cluster beside its rows.</summary>
internal static class ClusterDescription
{
    /// <summary>The manifest of a new backup, without regions.</summary>
    public static async Task<BackupManifest> ReadAsync(KvAdmin admin, CancellationToken cancellationToken)
    {
        Task<ConfigShowResponse> settings = admin.ConfigShowAsync(history: false, cancellationToken).AsTask();
        Task<Rules> rules = ReadRulesAsync(admin, cancellationToken);
        ClusterStatusResponse status = await admin.ClusterStatusAsync(cancellationToken);
        AccessPolicy? policy =
            status.PolicyVersion == 0 ? null : (await admin.GetPolicyAsync(new(), cancellationToken)).Policy;
        return Empty() with
        {
            ClusterId = status.ClusterId,
            Access = policy is null ? null : Access.PolicyJson.WriteManifest(policy),
            IsClosed = policy?.Mode == AccessMode.On,
            Settings = (await settings).Values.Where(static value => value.Set)
                .ToDictionary(static value => value.Name, static value => value.Value),
            Rules = await rules,
        };
    }

    /// <summary>A manifest that says nothing of the cluster, for a user who may only read some keys.</summary>
    public static BackupManifest Empty() => new()
    {
        Id = Guid.NewGuid(),
        ClusterId = 0,
        Time = TimeProvider.System.GetUtcNow(),
        IsOneMoment = true,
        Settings = new Dictionary<string, string>(),
        Rules = new Rules(),
        Regions = [],
    };

    /// <summary>The stores' estimate of the bytes of all keys and values.</summary>
    public static async Task<long> EstimateBytesAsync(KvAdmin admin, CancellationToken cancellationToken) =>
        (await admin.RegionsAsync(cancellationToken)).Where(static region => !region.System)
            .Sum(static region => (long)region.Bytes);

    /// <summary>Whether the cluster is in access mode on. Any user can find that out.</summary>
    public static async Task<bool> IsClosedAsync(KvAdmin admin, CancellationToken cancellationToken)
    {
        try
        {
            return (await admin.GetPolicyAsync(new(), cancellationToken)).Policy.Mode == AccessMode.On;
        }
        catch (KvAccessDeniedException)
        {
            // No other mode denies a call.
            return true;
        }
    }

    /// <summary>Any user can find that out, unlike the cluster's status.</summary>
    public static async Task<ulong> ReadIdAsync(IKvData data, CancellationToken cancellationToken)
    {
        var lookup = new Client.Core.RoutesOperation { StoresOnly = true };
        await KvClient.Inside(data.Client)!.RunAsync(lookup, cancellationToken);
        return lookup.Routes!.ClusterId;
    }

    /// <summary>The cluster's part in a pair of sites; null = its stores do not tell it.</summary>
    public static async Task<Site?> FindSiteAsync(IKvData data, CancellationToken cancellationToken)
    {
        var lookup = new Client.Core.RoutesOperation { StoresOnly = true, AsksForSite = true };
        await KvClient.Inside(data.Client)!.RunAsync(lookup, cancellationToken);
        return lookup.Routes!.Site;
    }

    public static Protocol.Limits LimitsOf(IKvData data) => KvClient.Inside(data.Client)!.Limits;

    private static async Task<Rules> ReadRulesAsync(KvAdmin admin, CancellationToken cancellationToken) =>
        (await admin.GetRulesAsync(check: false, cancellationToken)).Rules;
}
