using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>Reads and changes what placement keeps about a standby's primary.</summary>
internal static class Pairings
{
    /// <summary>The last pairing, also of an earlier init; null = there is none.</summary>
    public static async Task<Pairing?> FindAsync(IStandby standby, CancellationToken cancellationToken) =>
        (await standby.PairAsync(new PairRequest(), cancellationToken)).Pairing;

    /// <summary>The pairing of this role, which is empty if none was recorded.</summary>
    public static async Task<Pairing> ReadAsync(
        IStandby standby, StandbyRole role, CancellationToken cancellationToken) =>
        Of(role, await FindAsync(standby, cancellationToken));

    /// <summary>What the primary's administrator has granted to this standby; null = nothing that needs a token.
    /// </summary>
    public static DemotionGrant? GrantOf(Pairing pairing, ulong standbyId) => pairing.GrantToken.Length > 0
        ? new DemotionGrant { StandbyId = standbyId, Token = pairing.GrantToken }
        : null;

    /// <summary>Changes the pairing of a role for as long as the cluster has that role.</summary>
    public static async Task ChangeAsync(
        IStandby standby, StandbyRole role, Action<Pairing> change, CancellationToken cancellationToken)
    {
        PairResponse found = await standby.PairAsync(new PairRequest(), cancellationToken);
        while (true)
        {
            Pairing next = Of(role, found.Pairing).Clone();
            change(next);

            // The role is read after the pairing, so that a late change cannot replace that of a later init.
            if (next.Equals(found.Pairing)
                || (await StandbyRecords.ReadAsync<StandbyRole>(standby, StandbyKeys.Role, cancellationToken))?.Id
                    != role.Id)
            {
                return;
            }

            found = await standby.PairAsync(new() { Pairing = next, Expected = found.Pairing }, cancellationToken);
            if (next.Equals(found.Pairing))
            {
                return;
            }
        }
    }

    private static Pairing Of(StandbyRole role, Pairing? recorded) =>
        recorded?.Id == role.Id ? recorded : new Pairing { Id = role.Id, PrimaryClusterId = role.Primary };
}
