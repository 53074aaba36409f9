using Kv.Protocol.V1;

namespace Kv.Client.Admin;

public sealed partial class KvAdmin
{
    /// <summary>Estimates the size below each next level of a prefix. It needs the right to read those keys.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The largest levels, and the total.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<PrefixSizesResponse> PrefixSizesAsync(
        PrefixSizesRequest request, CancellationToken cancellationToken = default) =>
        _calls.CallAsync(AdminMethods.PrefixSizes, request, AdminRoute.Seeds, cancellationToken);

    /// <summary>Sets or removes the storage quota of a prefix. <see cref="ClusterStatusAsync"/> lists them.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The previous quota.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<SetQuotaResponse> SetQuotaAsync(
        SetQuotaRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.SetQuota, request, cancellationToken);
}
