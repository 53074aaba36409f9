using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Lost;

namespace Kv.Ctl.Commands;

/// <summary>The part of an unsafe recovery that concerns the ranges without any replica.</summary>
/// <param name="context">The command's.</param>
/// <param name="recovery">Asks the stores.</param>
/// <param name="found">The plan after all regions with a replica were recovered.</param>
internal sealed class HoleRecreation(CommandContext context, UnsafeRecovery recovery, UnsafeRecoveryPlan found)
{
    /// <summary>A re-created region 1 needs a few seconds until its placement runs.</summary>
    private const int RoundsMax = 60;

    private static readonly TimeSpan RoundPause = TimeSpan.FromSeconds(1);

    private string? _failure;

    public bool AreRecreated { get; private set; }

    private bool LacksSystemRegion =>
        found.Holes.Any(static hole => hole.Start.Span.SequenceEqual(KeySpace.SystemStart));

    private bool LacksKeys => LacksKeysIn(found);

    /// <summary>
    /// Each round asks all stores again, so a range is re-created only after two surveys have missed it.
    /// </summary>
    public async Task RunAsync(HashSet<ulong> lost, bool surelyOff, CancellationToken cancellationToken)
    {
        UnsafeRecoveryPlan earlier = found;
        for (int round = 0; round < RoundsMax && found.Holes.Count > 0 && !AreRecreated; round++)
        {
            await Task.Delay(RoundPause, cancellationToken);
            UnsafeRecoveryPlan plan =
                await recovery.PlanAsync(context.Connection.Seeds, lost, surelyOff, cancellationToken);
            RequireNoStandby(plan);
            AreRecreated = plan.Holes.Count == 0;
            _failure = "placement does not run, or a replica that lags still covers the keys";
            foreach ((string address, UnsafeRecoverRequest request) in
                Recreations.Next(plan, earlier, TimeProvider.System.GetUtcNow()))
            {
                request.LostStores.AddRange(lost);
                try
                {
                    await recovery.SendAsync(address, request, cancellationToken);
                }
                catch (KvException cause) when (cause is not KvAccessDeniedException)
                {
                    _failure = cause.Message;
                    break;
                }
            }

            earlier = plan;
        }
    }

    /// <summary>Says what is left to do.</summary>
    /// <exception cref="CtlException">The recovery has left the cluster without some of its regions.</exception>
    public void Conclude(bool isDone)
    {
        if (AreRecreated)
        {
            AdviseAfterwards();
        }
        else if (_failure is not null)
        {
            throw CtlException.Failure($"some ranges are not re-created yet: {_failure}; run the command again");
        }
        else if (found.Holes.Count > 0)
        {
            string what = !LacksSystemRegion ? "some keys have"
                : LacksKeys ? "some keys and region 1 have"
                : "region 1 has";
            string advice = $"{what} no replica left: bring a store back, or give --yes --recreate, which re-creates "
                + "those regions empty";
            context.Warn(isDone ? throw CtlException.Failure(advice) : advice);
        }
    }

    private static void RequireNoStandby(UnsafeRecoveryPlan plan)
    {
        WriteMode? mode = Recreations.ModeOf(plan.Surveys.SelectMany(static one => one.Peers.Concat(one.Stopped)));
        if (LacksKeysIn(plan) && mode is { Kind: WriteModeKind.Standby })
        {
            throw CtlException.Failure(
                "this cluster is a standby, which would lack those keys after a promotion: start it again with empty "
                    + "stores, and run 'kvctl standby init' to copy its primary");
        }
    }

    private static bool LacksKeysIn(UnsafeRecoveryPlan plan) =>
        plan.Holes.Any(static hole => !hole.End.Span.SequenceEqual(KeySpace.SystemEnd));

    private void AdviseAfterwards()
    {
        if (LacksSystemRegion)
        {
            context.Warn(
                "region 1 is re-created. Users and access control are as before. Set the cluster's settings, quotas, "
                    + "placement rules and store labels again, and repeat a drain. A backup's manifest.json has the "
                    + "settings");
        }

        if (LacksKeys)
        {
            string command = string.Join(
                ' ', ["kvctl restore DIRECTORY --at latest --lost", .. context.Connection.GivenOptions]);
            context.Warn(
                $"the lost keys are rejected until you restore them with '{command}', or give them up with 'kvctl "
                    + "unsafe open --yes'");
        }
    }
}
