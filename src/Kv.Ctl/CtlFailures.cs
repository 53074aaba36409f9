using Kv.Client;
using Kv.Client.Health;
using Kv.Ctl.Data;
using Kv.Recovery;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;
using Kv.Recovery.Standby;

namespace Kv.Ctl;

/// <summary>Says in one line, with the exit code, how a command failed and what to do next.</summary>
internal static class CtlFailures
{
    /// <summary>The failure behind <paramref name="cause"/>, of whatever kind it is.</summary>
    public static CtlException Explain(Exception cause) => cause switch
    {
        CtlException known => known,
        RecoveryException failed => new CtlException(ExitCodeOf(failed.Cause), cause.Message, cause),
        ResticException restic => new CtlException(restic.Status, cause.Message, cause),
        TakenOverException => new CtlException(ExitCode.TakenOver, cause.Message, cause),
        KvInvalidRequestException => new CtlException(ExitCode.Usage, cause.Message, cause),
        KvUndeterminedException => new CtlException(
            ExitCode.Undetermined, With(cause.Message, "the write may or may not have taken effect: read the key "
                + "before writing again"), cause),
        KvDeleteRangeException => CtlException.Failure(
            With(cause.Message, "the remaining keys were not deleted: run the command again"), cause),
        KvViewLostException => CtlException.Failure(With(cause.Message, "to do so, run the command again"), cause),
        KvTimeoutException => CtlException.Failure(
            With(cause.Message, "try again, raise --timeout, or see 'kvctl cluster status'"), cause),
        KvUnavailableException { IsPlacementMissing: true } => CtlException.Failure(
            With(cause.Message, "an election takes seconds: try again, or raise --timeout"), cause),
        KvUnavailableException => CtlException.Failure(
            With(cause.Message,
                "check that the stores run and that --seeds or KVCTL_SEEDS names their client addresses"), cause),
        KvDataDamagedException { IsLost: false } damaged => CtlException.Failure(
            With(
                cause.Message,
                $"'kvctl cluster check' names the keys; or stop store {damaged.StoreId} and see 'kvctl debug verify'"),
            cause),
        DamagedBackupException => new CtlException(
            ExitCode.Damaged, $"the backup is corrupt: {cause.Message}", cause),
        KvException => CtlException.Failure(cause.Message, cause),
        OperationCanceledException => new CtlException(ExitCode.Interrupted, "stopped before it was done", cause),
        Playground.LocalClusterException => CtlException.Failure(cause.Message, cause),
        IOException or UnauthorizedAccessException => CtlException.Failure(cause.Message, cause),
        _ when FileFailures.Explain(cause) is { } reason => CtlException.Failure(reason, cause),
        _ => CtlException.Failure(
            $"{cause.GetType().Name}: {cause.Message} (a defect in kvctl: please report it)", cause),
    };

    /// <summary>The same for a cluster that did not answer in time, with the advice that its stores lead to.</summary>
    public static CtlException Explain(Exception cause, ClusterSurvey survey)
    {
        if (LostMajority.Judge([.. survey.Answers]) is { } lost)
        {
            return Explain(cause, lost);
        }

        if (survey.Regions.FirstOrDefault(static region => region.IsAllCorrupt) is { } corrupt)
        {
            string advice =
                $"region {corrupt.Descriptor.Id} has corrupt data on every replica: see 'kvctl cluster check'";
            return CtlException.Failure(With(cause.Message, advice), cause);
        }

        // The call may have been for other keys, so the usual advice stays.
        CtlException usual = Explain(cause);
        Finding? missing = new ClusterHealth(survey).Findings.FirstOrDefault(static one => one.Kind == "no-replica");
        return missing is null
            ? usual
            : CtlException.Failure($"{usual.Message}. Also, {missing.Text}: see 'kvctl cluster check'", cause);
    }

    /// <summary>The same when stores say that the system region has lost its majority: no waiting helps.</summary>
    public static CtlException Explain(Exception cause, LostMajority lost)
    {
        string stores = string.Join(',', lost.UnheardStores);
        return CtlException.Failure(
            With(cause.Message, stores.Length > 0
                ? $"the system region has no quorum, and the stores {stores} are unreachable: start them again (with "
                    + "--join if all addresses have changed), or if they are permanently lost, see 'kvctl unsafe "
                    + $"recover --failed-stores {stores} --dry-run' (with --surely-off if their machines are off)"
                : "most of its voters are corrupt: see 'kvctl unsafe recover --dry-run'"),
            cause);
    }

    private static int ExitCodeOf(RecoveryCause cause) => cause switch
    {
        RecoveryCause.Invalid => ExitCode.Usage,
        RecoveryCause.Corrupt => ExitCode.Damaged,
        _ => ExitCode.Failure,
    };

    private static string With(string message, string advice) => $"{message.TrimEnd('.')}; {advice}";
}
