using Kv.Protocol.V1;

namespace Kv.Client.Admin;

public sealed partial class KvAdmin
{
    /// <summary>Gets the status, metrics and recent events of the seed store itself, without user data.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The store's diagnostics.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<DiagnoseResponse> DiagnoseAsync(
        DiagnoseRequest request, CancellationToken cancellationToken = default) =>
        _calls.CallAsync(AdminMethods.Diagnose, request, AdminRoute.Seeds, cancellationToken);

    /// <summary>Sets the log level of the seed store itself, until it restarts.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The previous level.</returns>
    /// <exception cref="KvException">The call was rejected, or timed out.</exception>
    public ValueTask<SetLogLevelResponse> SetLogLevelAsync(
        SetLogLevelRequest request, CancellationToken cancellationToken = default) =>
        _calls.CallAsync(AdminMethods.SetLogLevel, request, AdminRoute.Seeds, cancellationToken);
}
