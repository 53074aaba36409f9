using Kv.Protocol.V1;

namespace Kv.Client.Admin;

public sealed partial class KvAdmin
{
    /// <summary>Gets the access mode, the users and the roles, without token hashes.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The policy.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<GetPolicyResponse> GetPolicyAsync(
        GetPolicyRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.GetPolicy, request, cancellationToken);

    /// <summary>Replaces the access policy, if it still has the version that the request names.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The change, and the stores that have not confirmed it.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<SetPolicyResponse> SetPolicyAsync(
        SetPolicyRequest request, CancellationToken cancellationToken = default) =>
        CallAsync(AdminMethods.SetPolicy, request, cancellationToken);
}
