using Kv.Client;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Standby;

/// <summary>
/// How an init has raised the revisions of a cluster with data. A cancel cannot lower them again, so it leaves this
/// record, and the cluster does not seem to have taken another's place. A promotion deletes it.
/// </summary>
internal sealed record InitRaise(ulong From, ulong To)
{
    /// <summary>The cluster's highest revision as it would be without the inits since its last promotion.</summary>
    public static async Task<ulong> LeaveOutAsync(IKvClient cluster, ulong highest, CancellationToken cancellationToken)
    {
        byte[]? value = await cluster.GetAsync(StandbyKeys.Raise, options: null, cancellationToken);
        InitRaise? raise = StandbyRecords.Parse<InitRaise>(StandbyKeys.Raise, value);
        return raise is null || RaisedRevisions.IsRaisedLater(highest, raise.To) ? highest : raise.From;
    }
}
