// Owns what a failover does about a primary that still responds. It is made read-only, by this command if that has
// access, or else by the service send. If neither can, the failover needs --primary-lost (Site law).
using Kv.Client;
using Kv.Protocol.V1;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Commands;

/// <param name="context">Of the promotion.</param>
/// <param name="standby">The cluster that is promoted.</param>
/// <param name="primary">The credentials for the primary. A failover usually has none.</param>
internal sealed class Takeover(CommandContext context, IStandby standby, PrimaryOptions primary)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);

    private readonly StandbyOptions _options = StandbyCommands.OptionsOf(context);

    /// <summary>Null = it has not been tried yet.</summary>
    private Reach? _reach;

    /// <summary>Another cluster that the primary has given its writes to; 0 = none is known.</summary>
    private ulong _successor;

    private enum Reach
    {
        /// <summary>The primary is unreachable, or serves no requests.</summary>
        None,

        /// <summary>It responds, but not to this command's credentials.</summary>
        Denied,

        /// <summary>This command can change its write mode.</summary>
        Direct,
    }

    /// <summary>Comes before the promotion's first change.</summary>
    /// <exception cref="CtlException">Both sites would accept writes.</exception>
    public async Task RequireDemotableAsync(StandbyState state, CancellationToken cancellationToken)
    {
        if (state.WhyLeftBehind() is { } behind)
        {
            throw CtlException.Failure(
                $"the standby was not promoted: {behind}. If that cluster is lost, add --primary-lost");
        }

        StandbyRole role = state.Role;
        _reach = await TryPrimaryAsync(await Pairings.ReadAsync(standby, role, cancellationToken), cancellationToken);
        if (_successor != 0)
        {
            throw CtlException.Failure(
                "the standby was not promoted: its primary has given its writes to cluster "
                    + $"{new Base.ClusterId(_successor)}. If that cluster is lost, add --primary-lost");
        }

        if (_reach == Reach.Denied && await WhySendCannotDemoteAsync(role, cancellationToken) is { } why)
        {
            throw CtlException.Failure(
                $"the standby was not promoted: its primary still responds, and would stay writable because {why}. "
                    + "Switch over with --primary and the primary's credentials, or add --primary-lost and then run "
                    + "'kvctl standby demote'");
        }
    }

    /// <summary>Comes after the promotion, so that no client waits for it.</summary>
    public async Task DemoteAsync(CancellationToken cancellationToken)
    {
        if (await Pairings.FindAsync(standby, cancellationToken) is not { Demotion: not Demotion.None } pairing)
        {
            return;
        }

        var former = new FormerPrimary(
            standby, (grant, work, token) => UseAsync(pairing, grant, work, token), _options);
        _reach ??= await TryPrimaryAsync(pairing, cancellationToken);
        try
        {
            if (_reach == Reach.Direct)
            {
                await former.DemoteIfDueAsync(cancellationToken);
                return;
            }

            if (_reach == Reach.Denied
                && await WaitForSendAsync(async () => !await former.IsDueAsync(cancellationToken), cancellationToken))
            {
                return;
            }
        }
        catch (KvException cause) when (!cancellationToken.IsCancellationRequested)
        {
            _options.Log(cause.Message);
        }

        _options.Log(
            "warning: the former primary is not read-only yet; 'kvctl standby send' makes it so as soon as it can, or "
                + "run 'kvctl standby demote'");
    }

    private async Task<Reach> TryPrimaryAsync(Pairing pairing, CancellationToken cancellationToken)
    {
        if (pairing.Access is not { } access
            || await PortProbe.FindAsync(access.Addresses, cancellationToken) is not { } port)
        {
            return Reach.None;
        }

        if (port.HasTls && !primary.HasTls(context))
        {
            return Reach.Denied;
        }

        Reach reach = Reach.None;
        ulong own = await standby.GetClusterIdAsync(cancellationToken);
        try
        {
            await UseAsync(pairing, Pairings.GrantOf(pairing, own), TryAsync, cancellationToken);
            return reach;
        }
        catch (KvException cause) when (!cancellationToken.IsCancellationRequested)
        {
            // A primary that rejects the request is not gone.
            return cause is KvAccessDeniedException or KvReadOnlyException
                or KvInvalidRequestException { Argument: "command" } or { InnerException: KvAccessDeniedException }
                ? Reach.Denied
                : Reach.None;
        }

        // Another cluster may have taken the address.
        async Task TryAsync(IPrimary site)
        {
            KvChanges first = await site.WatchAsync(from: null, cancellationToken).FirstAsync(cancellationToken);
            if (first.Cursor.ClusterId == pairing.PrimaryClusterId)
            {
                WriteMode mode = await site.Modes.FindAsync(cancellationToken);
                reach = Reach.Direct;
                _successor = mode.PrimaryClusterId == own ? 0 : mode.PrimaryClusterId;
            }
        }
    }

    private async Task UseAsync(
        Pairing pairing, DemotionGrant? grant, Func<IPrimary, Task> work, CancellationToken cancellationToken)
    {
        await using IKvData source =
            await primary.OpenAtAsync(context, [.. pairing.Access.Addresses], cancellationToken);
        await work(new ClusterPrimary(source.Client, grant));
    }

    /// <summary>Null = it can. Each review of the primary by send replaces the questioned record.</summary>
    private async Task<string?> WhySendCannotDemoteAsync(StandbyRole role, CancellationToken cancellationToken)
    {
        await Pairings.ChangeAsync(standby, role, static next => next.Access?.IsQuestioned = true, cancellationToken);
        PrimaryAccess? access = null;
        return !await WaitForSendAsync(IsReviewedAsync, cancellationToken)
                ? "'kvctl standby send' does not run, or does not reach it"
            : access is { IsClosed: true, AcceptsGrant: false } ? "the pair has no takeover grant"
            : null;

        async Task<bool> IsReviewedAsync()
        {
            access = (await Pairings.ReadAsync(standby, role, cancellationToken)).Access;
            return access is { IsQuestioned: false };
        }
    }

    private async Task<bool> WaitForSendAsync(Func<Task<bool>> isDone, CancellationToken cancellationToken)
    {
        long began = _options.Clock.GetTimestamp();
        while (!await isDone())
        {
            if (_options.Clock.GetElapsedTime(began) > SendService.ReviewInterval + context.Connection.Timeout)
            {
                return false;
            }

            await _options.PauseAsync(Look, cancellationToken);
        }

        return true;
    }
}
