// Owns the opening of a store's raft log when it cannot be opened as it is. Damage that cannot be pinned to regions
// concerns all of them (Damage law): their peers are quarantined, durably, before the damaged files are set aside and a
// new log is founded. Nothing is deleted before every such peer has been replaced.
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Protocol.V1;
using Kv.Store.Meta;
using Microsoft.Extensions.Logging;

namespace Kv.Store.Lives;

/// <summary>Opens the raft log that lies beside a store's engine.</summary>
public static class RaftLogFolder
{
    private const string SegmentSuffix = ".log";

    /// <summary>
    /// Opens the log, or a new one in the place of one that is damaged as a whole or missing. Throws what
    /// <see cref="SharedLog.Open"/> throws when <paramref name="self"/> is the only voter of a region: nobody else
    /// could bring that back.
    /// </summary>
    public static SharedLog Open(
        IFileSystem files, string folder, SharedLogOptions options, IEngine engine, StoreId self, ILogger logger)
    {
        SharedLog log;
        try
        {
            log = SharedLog.Open(files, folder, options);
        }
        catch (LogDamagedException e) when (!IsOnlyVoter(engine, self))
        {
            string reason = $"the raft log of this store was corrupt: {e.Message}";
            StoreLog.LogSetAside(logger, e.Message);
            Quarantine.All(engine, log: null, reason);
            SetAside(files, folder);
            return SharedLog.Open(files, folder, options with { ExpectExisting = false });
        }

        DamagedFiles.Clean(files, folder, engine);
        return log;
    }

    /// <summary>Whether a region has no voter but this store: what it loses is gone.</summary>
    public static bool IsOnlyVoter(IEngineReader engine, StoreId self) =>
        StoreMeta.ReadRegions(engine).Any(record => record.Life == PeerLife.Live
            && record.Descriptor.PeerOn(self) is { Role: not PeerRole.Learner }
            && record.Descriptor.Peers.Count(static peer => peer.Role != PeerRole.Learner) == 1);

    private static void SetAside(IFileSystem files, string folder)
    {
        // The newest first: what a crash leaves behind here is a log that ends earlier, which shows (Tick law).
        foreach (string name in files.ListFiles(folder).Reverse().Where(static name => name.EndsWith(
            SegmentSuffix, StringComparison.Ordinal)))
        {
            DamagedFiles.SetAside(files, folder, name);
        }

        files.SyncDirectory(folder, SyncSites.LogFolderSync);
    }
}
