using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Protocol.Access;

/// <summary>
/// What a standby's grant allows at its primary. The grant is the token of a user without roles, so it gives no right
/// by itself, and removing that user revokes it.
/// </summary>
public static class DemotionGrants
{
    private const string UserPrefix = "standby-";

    /// <summary>The name of the user that holds the grant of this standby.</summary>
    public static string UserOf(ulong standbyId) => $"{UserPrefix}{new ClusterId(standbyId)}";

    /// <summary>Whether the request has a true grant, and its caller may copy the cluster.</summary>
    public static bool IsValid(Request request, Identity caller, long unixMs) =>
        request is { WriteMode: not null, Grant: { } grant }
        && caller.Rights.Allows(new Need(AccessRight.View))
        && caller.Policy.Identify(Tokens.Hash(grant.Token), [], unixMs).User.Name == UserOf(grant.StandbyId);

    /// <summary>Whether a grant covers this change of a region's mode: a demotion, or the way back from it.</summary>
    public static bool Allows(DemotionGrant grant, WriteMode? current, WriteMode asked)
    {
        current ??= new WriteMode();
        if (asked.Epoch <= current.Epoch)
        {
            // It only reads.
            return true;
        }

        bool isUnchanged = asked.Kind == current.Kind && asked.PrimaryClusterId == current.PrimaryClusterId;
        bool demotes = WriteModes.HasOwnWrites(current) && IsOwnDemotion(asked);
        bool undoes = IsOwnDemotion(current) && WriteModes.HasOwnWrites(asked) && asked.PrimaryClusterId == 0;
        return WriteModes.HaveSameStanding(asked, current) && (isUnchanged || demotes || undoes);

        bool IsOwnDemotion(WriteMode mode) =>
            mode.Kind == WriteModeKind.Demoted && mode.PrimaryClusterId == grant.StandbyId;
    }
}
