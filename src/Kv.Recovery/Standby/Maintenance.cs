using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>An administrator's own changes of the write mode. They never make a second site writable by accident.
/// </summary>
internal sealed class Maintenance(IStandby cluster)
{
    /// <summary>It only returns the mode that the cluster would get.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>A cluster that is read-only already keeps its reason.</summary>
    public Task<WriteMode> BeginAsync(CancellationToken cancellationToken)
    {
        var maintenance = new StoredMode(WriteModeKind.Maintenance, Primary: 0);
        return ChangeAsync(
            current => Task.FromResult(current.Kind == WriteModeKind.Writable ? maintenance : StoredMode.Of(current)),
            cancellationToken);
    }

    /// <param name="isForced">Also if another cluster has taken the writes.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public Task<WriteMode> EndAsync(bool isForced, CancellationToken cancellationToken)
    {
        return ChangeAsync(ChooseAsync, cancellationToken);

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

    private async Task<WriteMode> ChangeAsync(
        Func<WriteMode, Task<StoredMode>> choose, CancellationToken cancellationToken)
    {
        if (!IsDryRun)
        {
            return await cluster.Modes.ChangeAsync(choose, cancellationToken);
        }

        WriteMode current = await cluster.Modes.FindAsync(cancellationToken);
        return (await choose(current)).At(current.Epoch);
    }
}
