using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Recovery.Backup;
using Kv.Recovery.Standby;

namespace Kv.Recovery.Archive;

/// <summary>The last step of the newest timeline, which the next one continues.</summary>
/// <param name="Timeline">Of the step.</param>
/// <param name="Number">Of the step.</param>
/// <param name="Cursor">Of its view.</param>
/// <param name="Stamp">Of its view.</param>
internal sealed record ArchiveTip(TimelineId Timeline, long Number, KvCursor Cursor, ulong Stamp)
{
    /// <summary>Null = a new timeline has to begin.</summary>
    public static ArchiveTip? Find(ArchiveDirectory directory, StepArchive archive, Action<string> log)
    {
        if (archive.Timelines is not [.., { Head: not { HasEnded: true } } newest])
        {
            return null;
        }

        try
        {
            StepChain chain = newest.Chains is [.., { FaultAfter: null } whole]
                ? whole
                : throw (newest.Faults is [.., var fault] ? fault : new(directory.Folder, "it has no step"));
            var cursor = new KvCursor(chain.ClusterId, chain.RevisionsOf(chain.Last.Number));
            return new ArchiveTip(newest.Id, chain.Last.Number, cursor, chain.Files[^1].Summary.Stamp);
        }
        catch (DamagedBackupException fault)
        {
            directory.End(newest.Id);
            log($"timeline {newest.Id.Number} ends, since its last step cannot be read: {fault.Message}");
            return null;
        }
    }

    /// <summary>Null = the view has a later state of the same history.</summary>
    public string? WhyNotContinuedBy(ViewReader view)
    {
        if (view.Cursor.ClusterId != Cursor.ClusterId)
        {
            return $"the seeds lead to another cluster, {new ClusterId(view.Cursor.ClusterId)}";
        }

        return view.Parts.Any(part => PrimaryHistory.HasJumped(part, Cursor.Revisions))
            ? "the cluster's revisions have jumped, as after a restore, a promotion or an unsafe recovery"
            : view.Parts.Any(part => PrimaryHistory.HasGoneBack(part, Cursor.Revisions, Stamp))
                ? "the cluster has lost writes that the archive has, as after a start from older directories"
                : null;
    }
}
