using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Standby;

/// <summary>An administrator's own changes of the write mode. They never make a second site writable by accident.
/// </summary>
internal sealed class Maintenance(IStandby cluster)
{
    /// <summary>A cluster that is read-only already keeps its reason.</summary>
    public async Task<WriteMode> BeginAsync(CancellationToken cancellationToken)
    {
        await RequireModesAsync(cancellationToken);
        var maintenance = new StoredMode(WriteModeKind.Maintenance, Primary: 0);
        return await cluster.Modes.ChangeAsync(
            current => Task.FromResult(current.Kind == WriteModeKind.Writable ? maintenance : StoredMode.Of(current)),
            cancellationToken);
    }

    /// <param name="isForced">Also if another cluster has taken the writes.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<WriteMode> EndAsync(bool isForced, CancellationToken cancellationToken)
    {
        await RequireModesAsync(cancellationToken);
        return await cluster.Modes.ChangeAsync(ChooseAsync, cancellationToken);

        async Task<StoredMode> ChooseAsync(WriteMode current)
        {
            if (await cluster.GetAsync(StandbyKeys.Role, cancellationToken) is not null)
            {
                throw RecoveryException.Failure(
                    "the cluster is a standby, which only 'kvctl standby promote' or 'cancel' makes writable");
            }

            if (current.PrimaryClusterId != 0 && !isForced)
            {
                throw RecoveryException.Failure(
                    $"{WriteModes.WhyReadOnly(current)}. 'kvctl standby cancel --primary' undoes an interrupted "
                        + "switchover; add --force only if that cluster is permanently lost, or both sites will write");
            }

            return StoredMode.Writable;
        }
    }

    private async Task RequireModesAsync(CancellationToken cancellationToken)
    {
        if (await cluster.Modes.FindAsync(cancellationToken) is null)
        {
            throw RecoveryException.Failure(
                $"a read-only cluster needs protocol {ProtocolVersion.WriteModes}: upgrade all stores to 0.6.0 or "
                    + "later, and finalize the upgrade");
        }
    }
}
