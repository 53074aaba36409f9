// Owns what a start does about snapshots, before any peer is loaded: installs that a crash cut short are finished, and
// the folder is emptied of what else earlier lives left. Every step may be cut short again.
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Store.Meta;
using Microsoft.Extensions.Logging;

namespace Kv.Store.Snapshots;

internal static class SnapshotRecovery
{
    /// <summary>
    /// Finishes every install that has a marker. Synchronous, and idempotent. The store's loops do not run yet. With
    /// <paramref name="apart"/> engine and log are not what they were: a marker may be of the past, and nothing is
    /// installed by it.
    /// </summary>
    public static void Finish(
        IEngine engine, ISharedLog log, IFileSystem disk, string folder, string? apart, ILogger logger)
    {
        var files = new SnapshotFiles(disk, folder);
        var install = new SnapshotInstall(engine, files);
        foreach (SnapshotContent content in Marked(engine))
        {
            if ((apart ?? WhyNot(content, log, files)) is { } reason)
            {
                install.Quarantine(content);
                SnapshotLog.Unfinished(logger, content.Descriptor.Id.Value, content.Index.Value, reason);
                continue;
            }

            try
            {
                install.Ingest(content);
            }
            catch (EngineException e) when (e is EngineDamagedException or EngineFullException)
            {
                // Nobody can give the damaged table up, or make room, before the peers are loaded.
                install.Quarantine(content);
                SnapshotLog.Unfinished(logger, content.Descriptor.Id.Value, content.Index.Value, e.Message);
                continue;
            }

            var batch = new LogBatch();
            SnapshotInstall.AddLogReset(batch, content, log.Find(content.Descriptor.Id.Value)?.HardState, log);
            log.Write(batch);
            install.Complete(content);
            SnapshotLog.Finished(logger, content.Descriptor.Id.Value, content.Index.Value);
        }

        files.Sweep();
    }

    private static List<SnapshotContent> Marked(IEngine engine)
    {
        var marked = new List<SnapshotContent>();
        using IEngineIterator rows = engine.Iterate(ColumnFamily.Meta, MetaKeys.InstallsStart, MetaKeys.InstallsEnd);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            marked.Add(SnapshotContent.Decode(rows.Value));
        }

        return marked;
    }

    private static string? WhyNot(SnapshotContent content, ISharedLog log, SnapshotFiles files)
    {
        foreach (LogDamage damage in log.DamagedGroups)
        {
            if (damage.Group == content.Descriptor.Id.Value)
            {
                // Its votes may be lost with it.
                return "its part of the raft log is corrupt";
            }
        }

        // No start could ever finish it; without its files there is room again, and the region is made anew.
        return files.FreeBytes() < content.Bytes ? "the disk has too little free space to finish "
            + "it" : files.WhyDamaged(content);
    }
}
