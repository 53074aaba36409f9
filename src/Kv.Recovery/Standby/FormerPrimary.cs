// Owns what the service send does after an emergency promotion: it makes the former primary read-only when that
// returns. A primary that was never away stays writable, since such a promotion may be a drill (Site law).
using Kv.Client;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Standby;

/// <summary>Connects to the primary for the time of some work.</summary>
internal delegate Task UsePrimary(DemotionGrant? grant, Func<IPrimary, Task> work, CancellationToken cancellationToken);

internal sealed class FormerPrimary(IStandby standby, UsePrimary usePrimary, StandbyOptions options)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(500);

    /// <summary>A site that this process has not heard for so long was away, or this process was.</summary>
    private static readonly TimeSpan Absence = TimeSpan.FromSeconds(3);

    /// <summary>Whether <see cref="RunAsync"/> has its work before it, although the standby does not follow.</summary>
    public async Task<bool> IsPromotedAsync(CancellationToken cancellationToken) =>
        await ReadRoleAsync(cancellationToken) is null or { Phase: StandbyPhase.Promoting or StandbyPhase.Promoted };

    /// <summary>Ends when the cluster is no standby any more, and nothing is left to do for its primary.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        bool wasAway = await AwaitPromotionAsync(cancellationToken);
        await options.RetryAsync(() => SettleAsync(wasAway, cancellationToken), cancellationToken);
    }

    /// <summary>Makes the former primary read-only now, as an operator has asked.</summary>
    /// <exception cref="RecoveryException">The cluster has not taken the place of that primary.</exception>
    public async Task DemoteNowAsync(CancellationToken cancellationToken)
    {
        if (await Pairings.FindAsync(standby, cancellationToken) is not { PromotedRevision: > 0 } pairing)
        {
            throw RecoveryException.Failure(
                "the cluster of --seeds was not promoted, or is before 0.7.0; --seeds names the new primary, and "
                    + "--primary the old one");
        }

        if (WriteModes.WhyNotPrimary(await standby.Modes.FindAsync(cancellationToken)) is { } why)
        {
            throw RecoveryException.Failure($"the cluster of --seeds is not the primary: {why}");
        }

        if (!await DemoteAsync(pairing, cancellationToken))
        {
            throw RecoveryException.Failure(
                "--primary was not demoted, since it was promoted later, or is before 0.6.0; --seeds names the new "
                    + "primary, and --primary the old one");
        }
    }

    private Task<StandbyRole?> ReadRoleAsync(CancellationToken cancellationToken) =>
        StandbyRecords.ReadAsync<StandbyRole>(standby, StandbyKeys.Role, cancellationToken);

    /// <summary>False = this process has seen both sites running from before the promotion until its end.</summary>
    private async Task<bool> AwaitPromotionAsync(CancellationToken cancellationToken)
    {
        long? lookedAt = null;
        bool wasAway = true;
        while (true)
        {
            try
            {
                StandbyRole? role = await ReadRoleAsync(cancellationToken);
                if (role is { Phase: StandbyPhase.Following } or { Switchover: not null })
                {
                    wasAway = false;
                }
                else
                {
                    wasAway = wasAway || options.Clock.GetElapsedTime(lookedAt!.Value) > Absence
                        || !await RespondsAsync(cancellationToken);
                }

                if (role is null)
                {
                    return wasAway;
                }

                lookedAt = options.Clock.GetTimestamp();
            }
            catch (KvException)
            {
                // The sender logs the outage.
            }

            await options.PauseAsync(Look, cancellationToken);
        }
    }

    private async Task<bool> RespondsAsync(CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(Absence, options.Clock);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            await usePrimary(grant: null, primary => primary.FindSuccessorAsync(ending.Token), ending.Token);
            return true;
        }
        catch (Exception cause) when (cause is KvException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }
    }

    private async Task SettleAsync(bool wasAway, CancellationToken cancellationToken)
    {
        Pairing? pairing;
        try
        {
            pairing = await Pairings.FindAsync(standby, cancellationToken);
        }
        catch (KvAccessDeniedException)
        {
            // These are not the credentials of a standby's service.
            return;
        }

        if (pairing is null or { Demotion: Demotion.None })
        {
            return;
        }

        if (wasAway || pairing.Demotion == Demotion.Always)
        {
            await DemoteAsync(pairing, cancellationToken);
        }
        else
        {
            options.Log(
                "warning: the standby was promoted while its primary was running, so both accept writes; unless this "
                    + "is a drill, run 'kvctl standby demote'");
        }

        var done = new Pairing(pairing) { Demotion = Demotion.None, GrantToken = "" };
        await standby.PairAsync(new PairRequest { Pairing = done, Expected = pairing }, cancellationToken);
    }

    /// <summary>False = the former primary still has writes of its own.</summary>
    private async Task<bool> DemoteAsync(Pairing pairing, CancellationToken cancellationToken)
    {
        ulong own = await standby.GetClusterIdAsync(cancellationToken);
        WriteMode? mode = null;
        await usePrimary(
            Pairings.GrantOf(pairing, own),
            async primary => mode = await DemoteAsync(primary, pairing, own, cancellationToken), cancellationToken);
        return !WriteModes.HasOwnWrites(mode);
    }

    /// <summary>Returns its mode afterwards; null = it has none.</summary>
    private async Task<WriteMode?> DemoteAsync(
        IPrimary primary, Pairing pairing, ulong own, CancellationToken cancellationToken)
    {
        KvChanges first = await primary.WatchAsync(from: null, cancellationToken).FirstAsync(cancellationToken);
        if (first.Cursor.ClusterId != pairing.PrimaryClusterId)
        {
            throw RecoveryException.Failure("the standby was promoted, and --primary is not its former primary");
        }

        var demoted = new StoredMode(WriteModeKind.Demoted, own);
        WriteMode? mode = await primary.Modes.FindAsync(cancellationToken);
        if (mode is not null && NeedsDemotion(mode))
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
