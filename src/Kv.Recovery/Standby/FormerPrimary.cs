// Owns making a former primary read-only after a failover. The promotion notes in the pairing that this is due, and the
// first process that reaches the former primary does it: promote, send or demote (Site law).
using Kv.Client;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>Connects to the primary for the time of some work.</summary>
internal delegate Task UsePrimary(DemotionGrant? grant, Func<IPrimary, Task> work, CancellationToken cancellationToken);

internal sealed class FormerPrimary(IStandby standby, UsePrimary usePrimary, StandbyOptions options)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether <see cref="RunAsync"/> has its work before it, although the standby does not follow.</summary>
    public async Task<bool> IsPromotedAsync(CancellationToken cancellationToken) =>
        await ReadRoleAsync(cancellationToken) is null or { Phase: StandbyPhase.Promoting or StandbyPhase.Promoted };

    /// <summary>Ends when the cluster is no standby any more, and nothing is left to do for its primary.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!await HasNoRoleAsync(cancellationToken))
        {
            await options.PauseAsync(Look, cancellationToken);
        }

        await options.RetryAsync(() => DemoteIfDueAsync(cancellationToken), cancellationToken);
    }

    /// <summary>Whether the cluster has taken the place of a primary that may still accept writes.</summary>
    public async Task<bool> IsDueAsync(CancellationToken cancellationToken) =>
        await FindDueAsync(cancellationToken) is not null;

    /// <summary>Makes one attempt.</summary>
    /// <exception cref="KvException">The former primary is unreachable, or denies the change.</exception>
    public async Task DemoteIfDueAsync(CancellationToken cancellationToken)
    {
        if (await FindDueAsync(cancellationToken) is { } pairing)
        {
            await DemoteAsync(pairing, cancellationToken);
        }
    }

    /// <summary>Makes the former primary read-only now, as an operator has asked.</summary>
    /// <exception cref="RecoveryException">The cluster has not taken the place of that primary.</exception>
    public async Task DemoteNowAsync(CancellationToken cancellationToken)
    {
        if (await Pairings.FindAsync(standby, cancellationToken) is not { PromotedRevision: > 0 } pairing)
        {
            throw RecoveryException.Failure(
                "the cluster of --seeds was not promoted; --seeds names the new primary, and --primary the old one");
        }

        if (WriteModes.WhyNotPrimary(await standby.Modes.FindAsync(cancellationToken)) is { } why)
        {
            throw RecoveryException.Failure($"the cluster of --seeds is not the primary: {why}");
        }

        if (!await DemoteAsync(pairing, cancellationToken))
        {
            throw RecoveryException.Failure(
                "--primary was not demoted, since it was promoted later; --seeds names the new primary, and "
                    + "--primary the old one");
        }
    }

    private Task<StandbyRole?> ReadRoleAsync(CancellationToken cancellationToken) =>
        StandbyRecords.ReadAsync<StandbyRole>(standby, StandbyKeys.Role, cancellationToken);

    private async Task<bool> HasNoRoleAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await ReadRoleAsync(cancellationToken) is null;
        }
        catch (KvException)
        {
            // The sender logs the outage.
            return false;
        }
    }

    private async Task<Pairing?> FindDueAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await Pairings.FindAsync(standby, cancellationToken) is { Demotion: not Demotion.None } pairing
                ? pairing
                : null;
        }
        catch (KvAccessDeniedException)
        {
            // These are not the credentials of a standby's service.
            return null;
        }
    }

    /// <summary>False = the former primary still has writes of its own.</summary>
    private async Task<bool> DemoteAsync(Pairing pairing, CancellationToken cancellationToken)
    {
        ulong own = await standby.GetClusterIdAsync(cancellationToken);
        WriteMode? mode = null;
        await usePrimary(
            Pairings.GrantOf(pairing, own),
            async primary => mode = await DemoteAsync(primary, pairing, own, cancellationToken), cancellationToken);
        var done = new Pairing(pairing) { Demotion = Demotion.None, GrantToken = "", Access = null };
        await standby.PairAsync(new PairRequest { Pairing = done, Expected = pairing }, cancellationToken);
        return !WriteModes.HasOwnWrites(mode);
    }

    /// <summary>Returns its mode afterwards.</summary>
    private async Task<WriteMode> DemoteAsync(
        IPrimary primary, Pairing pairing, ulong own, CancellationToken cancellationToken)
    {
        KvChanges first = await primary.WatchAsync(from: null, cancellationToken).FirstAsync(cancellationToken);
        if (first.Cursor.ClusterId != pairing.PrimaryClusterId)
        {
            throw RecoveryException.Failure("the standby was promoted, and --primary is not its former primary");
        }

        var demoted = new StoredMode(WriteModeKind.Demoted, own);
        WriteMode mode;
        try
        {
            mode = await primary.Modes.FindAsync(cancellationToken);
        }
        catch (KvAccessDeniedException cause)
        {
            throw new KvException(
                "the former primary may still accept writes, since the pair has no takeover grant there; run 'kvctl "
                    + $"standby demote' with its administrator's credentials ({cause.Message})",
                cause);
        }

        if (NeedsDemotion(mode))
        {
            mode = await primary.Modes.ChangeAsync(
                current => Task.FromResult(NeedsDemotion(current) ? demoted : StoredMode.Of(current)),
                cancellationToken);
            options.Log("the standby was promoted, so its former primary is now read-only");
        }

        return mode;

        // With a later term, it has been promoted again since.
        bool NeedsDemotion(WriteMode current) => StoredMode.Of(current) == demoted
            || (WriteModes.HasOwnWrites(current) && current.Epoch < WriteModes.FirstEpochAt(pairing.PromotedRevision));
    }
}
