using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <summary>Judges whether a view of the primary continues the history that the standby has (Standby law).</summary>
internal static class PrimaryHistory
{
    /// <summary>A recovery adds 2^32 to the revision of a replica that may have been behind.</summary>
    private const ulong RecoveryJumpMin = 1UL << 31;

    /// <param name="successor">The cluster that has taken the primary's writes; 0 = none has.</param>
    /// <param name="allowed">A cluster that may have.</param>
    public static void RequireNoSuccessor(ulong successor, ulong allowed = 0)
    {
        if (successor != 0 && successor != allowed)
        {
            throw RecoveryException.Failure(
                "the cluster of --primary is read-only, and has given its writes to cluster "
                    + $"{new Base.ClusterId(successor)}");
        }
    }

    /// <summary>Why the standby must not follow; null = it may.</summary>
    public static string? WhyLost(SentSteps sent, IEnumerable<ViewPart> view)
    {
        if (sent.Cursor is null)
        {
            return null;
        }

        RevisionMap copied = KvCursor.Parse(sent.Cursor).Revisions;
        foreach (ViewPart part in view)
        {
            if (HasJumped(part, copied) && part.Region.Epoch.ConfVersion >= Epoch.RecoveryStep)
            {
                return "the primary has had an unsafe recovery, and may have lost writes that the standby has; "
                    + "promote the standby, which keeps them";
            }

            if (HasGoneBack(part, copied, sent.ViewStamp))
            {
                return "the primary has lost writes that the standby has, as after a start from older directories; "
                    + "promote the standby, which keeps them";
            }
        }

        return null;
    }

    /// <summary>Whether a recovery, a restore or a promotion has raised the part's revision since a view.</summary>
    public static bool HasJumped(ViewPart part, RevisionMap earlier) =>
        part.Revision > RevisionIn(earlier, part) + RecoveryJumpMin;

    /// <summary>Whether the part lacks writes of a view. Later writes raise its revision again, but not its stamp.
    /// </summary>
    public static bool HasGoneBack(ViewPart part, RevisionMap earlier, ulong stamp) =>
        part.Revision < RevisionIn(earlier, part) || part.Opened.Standby?.Stamp < stamp;

    private static ulong RevisionIn(RevisionMap view, ViewPart part) =>
        view.Within(KeyInterval.Of(part.Start.Span, part.End.Span)).Max(static span => span.Revision);
}
