// Owns the opening of a store's engine when its write-ahead log is damaged in the middle. What lies before the damage
// is enough to know who the store is, and no peer in it is trusted again (Damage law).
// Invariants: the folder says so before anything in the engine is changed; a store that is a region's only voter is
// refused, with its engine as it was.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.RocksDb;
using Kv.Store.Lives;

namespace Kv.Server.Folder;

/// <summary>Opens the engine that lies in a data folder.</summary>
internal static class EngineFolder
{
    private const string MarkName = "ENGINE-LOSS";
    private const int CopiedBytes = 1 << 20;

    /// <summary>Throws <see cref="EngineException"/>, also where what is damaged has no other copy.</summary>
    public static IEngine Open(IFileSystem files, string path, RocksDbEngineOptions options)
    {
        string mark = Path.Combine(path, MarkName);
        if (!files.FileExists(mark))
        {
            try
            {
                IEngine whole = RocksDbEngine.Open(options);
                DamagedFiles.Clean(files, options.Folder, whole);
                return whole;
            }
            catch (EngineLogDamagedException e)
            {
                // Of an earlier damage, whose peers are still to be replaced: these logs must never come back.
                DamagedFiles.Remove(files, options.Folder);
                FolderMark.WriteText(files, path, MarkName, e.Message + "\n");
            }
        }

        CutLogs(files, options.Folder);
        IEngine? engine = TryOpenCut(options);
        if (engine is null)
        {
            // What was zeroed looks like the end of a log: then none of them is of use.
            SetAside(files, options.Folder, EngineLogCheck.Names(files, options.Folder));
            engine = TryOpenCut(options);
        }

        if (engine is null)
        {
            DamagedFiles.PutBack(files, options.Folder);
            Unmark(files, path);
            return RocksDbEngine.Open(options);
        }

        try
        {
            MetaRescue.NoteLoss(engine, "the write-ahead log of this store's engine was corrupt");
            Unmark(files, path);
            return engine;
        }
        catch
        {
            engine.Dispose();
            throw;
        }
    }

    /// <summary>Null when nothing may be given up, or more is damaged.</summary>
    private static RocksDbEngine? TryOpenCut(RocksDbEngineOptions options)
    {
        try
        {
            return IsOnlyVoter(options.Folder) ? null : RocksDbEngine.Open(options with { IsLogCut = true });
        }
        catch (EngineLogDamagedException)
        {
            return null;
        }
    }

    private static void SetAside(IFileSystem files, string folder, IEnumerable<string> logs)
    {
        foreach (string log in logs.Reverse())
        {
            if (files.FileExists(Path.Combine(folder, DamagedFiles.NameOf(log))))
            {
                // It was cut, and the whole of it lies there.
                files.Delete(Path.Combine(folder, log));
            }
            else
            {
                DamagedFiles.SetAside(files, folder, log);
            }
        }
    }

    private static void Unmark(IFileSystem files, string path)
    {
        files.SyncDirectory(Path.Combine(path, DataFolder.EngineName), SyncSites.FolderMark);
        files.Delete(Path.Combine(path, MarkName));
        files.SyncDirectory(path, SyncSites.FolderMark);
    }

    /// <summary>
    /// Ends the log at the first damage, so that it holds what once was. Done again after a crash, it does the rest.
    /// </summary>
    private static void CutLogs(IFileSystem files, string folder)
    {
        if (EngineLogCheck.Run(files, folder).Breaks is not [{ } damage, ..])
        {
            return;
        }

        SetAside(files, folder, EngineLogCheck.Names(files, folder).SkipWhile(name => name != damage.File).Skip(1));
        using IFile log = files.Open(Path.Combine(folder, damage.File), create: false);
        string copy = Path.Combine(folder, DamagedFiles.NameOf(damage.File));
        if (files.FileExists(copy))
        {
            files.Delete(copy);
        }

        using (IFile target = files.Open(copy, create: true))
        {
            byte[] bytes = new byte[CopiedBytes];
            for (long at = 0; log.ReadAt(at, bytes) is > 0 and int read; at += read)
            {
                target.WriteAt(at, bytes.AsSpan(0, read), SyncSites.FolderMark);
            }

            target.SyncData(SyncSites.FolderMark);
        }

        files.SyncDirectory(folder, SyncSites.FolderMark);
        log.Truncate(damage.Offset, SyncSites.FolderMark);
        log.SyncData(SyncSites.FolderMark);
    }

    /// <summary>True also where that cannot be told: then nothing is given up.</summary>
    private static bool IsOnlyVoter(string folder)
    {
        try
        {
            using ReadOnlyEngine engine = ReadOnlyEngine.Open(folder, lenient: true);
            return FolderMeta.LoadIdentity(engine) is not { StoreId: > 0 } identity
                || RaftLogFolder.IsOnlyVoter(engine, new StoreId(identity.StoreId));
        }
        catch (Exception e) when (e is EngineException or InvalidProtocolBufferException or MalformedDataException)
        {
            return true;
        }
    }
}
