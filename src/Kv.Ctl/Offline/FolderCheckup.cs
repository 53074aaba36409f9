// Owns the check of a whole data folder: every checksum of engine and raft log, then whether both and what the store
// knows of its regions belong together. It goes on behind damage, to tell all of it at once.
using System.Text.RegularExpressions;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Engine.RocksDb;
using Kv.Store.Meta;
using Kv.Store.Offline;

namespace Kv.Ctl.Offline;

/// <summary>What was read, and what was found. Made once per check.</summary>
internal sealed partial class FolderCheckup
{
    private const long ReadBytesMax = 8 * 1024 * 1024;

    private readonly StoreFolder _folder;
    private readonly List<Finding> _findings = [];
    private OfflineStore? _store;

    private FolderCheckup(StoreFolder folder) => _folder = folder;

    public IReadOnlyList<Finding> Findings => _findings;

    public int TableCount { get; private set; }

    public int EngineLogCount { get; private set; }

    public ulong EntryCount { get; private set; }

    public int RegionCount => _store?.Peers.Count ?? 0;

    public static FolderCheckup Run(StoreFolder folder, CancellationToken cancellationToken)
    {
        var checkup = new FolderCheckup(folder);
        using ReadOnlyEngine? engine = checkup.OpenEngine();
        using SharedLog? log = checkup.OpenLog(engine);
        if (engine is not null)
        {
            checkup.ReadStore(engine, log);
            cancellationToken.ThrowIfCancellationRequested();
            checkup.CheckTables(engine, cancellationToken);
        }

        checkup.CheckEngineLogs();
        checkup.CheckEntries(log, cancellationToken);
        return checkup;
    }

    private SharedLog? OpenLog(ReadOnlyEngine? engine)
    {
        try
        {
            // Its opening checks every frame of every segment.
            SharedLog log = _folder.OpenLog(HadLog(engine));
            foreach (IGrouping<(string, string), LogDamage> damage in log.DamagedGroups.GroupBy(
                static damage => (damage.File, damage.Reason)))
            {
                (string file, string reason) = damage.Key;
                _findings.Add(new Finding(
                    file.Length == 0 ? "log/" : "log/" + file, reason, [.. damage.Select(static one => one.Group)]));
            }

            return log;
        }
        catch (LogDamagedException e)
        {
            string file = Path.GetFileName(e.File);
            _findings.Add(new Finding(file == "log" ? "log/" : "log/" + file, e.Message, [], IsEverywhere: true));
        }
        catch (LogFormatException e)
        {
            throw StoreFolder.Unreadable(_folder.Path, e);
        }

        return null;
    }

    /// <summary>
    /// Whether the store has had a raft log. Where that cannot be read, the reason is told elsewhere.
    /// </summary>
    private static bool HadLog(ReadOnlyEngine? engine)
    {
        try
        {
            return engine is not null && OfflineStore.ReadIdentity(engine).LogMade;
        }
        catch (EngineException)
        {
            return false;
        }
    }

    private ReadOnlyEngine? OpenEngine()
    {
        try
        {
            return ReadOnlyEngine.Open(_folder.EngineFolder);
        }
        catch (EngineException e)
        {
            _findings.Add(new Finding(FileIn(e.Message), e.Message, [], IsEverywhere: true));
        }

        try
        {
            return ReadOnlyEngine.Open(_folder.EngineFolder, lenient: true);
        }
        catch (EngineException)
        {
            // What keeps it shut was told.
            return null;
        }
    }

    private void ReadStore(ReadOnlyEngine engine, SharedLog? log)
    {
        try
        {
            _store = OfflineStore.Read(engine, log, _folder.Files, _folder.SnapshotFolder);
        }
        catch (EngineException e)
        {
            _findings.Add(new Finding(FileIn(e.Message), e.Message, [], IsEverywhere: true));
            return;
        }
        catch (MalformedDataException e)
        {
            throw StoreFolder.Unreadable(_folder.Path, e);
        }

        if (_store.Apart is { } apart)
        {
            _findings.Add(new Finding("engine/, log/", apart, [], IsEverywhere: true));
        }

        foreach (OfflinePeer peer in _store.Peers)
        {
            string? reason = peer.Life == "quarantined"
                ? "its peer was quarantined: " + (peer.Quarantine ?? "no reason was recorded")
                : peer.DataDamage is { } damage ? "its data was found corrupt: " + damage
                : peer.Doubt;
            if (reason is not null)
            {
                _findings.Add(new Finding("engine/, log/", reason, [peer.Region.Id.Value]));
            }
        }

        if (_store.UnknownGroups.Count > 0)
        {
            _findings.Add(new Finding(
                "engine/, log/", "the raft log holds regions that the engine does not know", _store.UnknownGroups));
        }
    }

    private void CheckTables(ReadOnlyEngine engine, CancellationToken cancellationToken)
    {
        IReadOnlyList<TableFile> tables = engine.Tables();
        TableCount = tables.Count;
        string? first = engine.FindDamage();
        if (first is null && !engine.HasBlobFiles)
        {
            return;
        }

        // RocksDB names the first only. Whatever else is damaged shows where the regions are read.
        var damage = new SortedDictionary<string, (string Reason, SortedSet<ulong> Regions)>(StringComparer.Ordinal);
        if (first is not null)
        {
            damage.Add(FileIn(first), (first, []));
        }

        foreach (OfflinePeer peer in _store?.Peers.Where(static peer => peer.Life is "live" or "quarantined") ?? [])
        {
            foreach (RowRange range in RegionRows.Of(peer.Region.Start, peer.Region.End))
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (ReadAll(engine, range) is { } reason)
                {
                    damage.TryAdd(FileIn(reason), (reason, []));
                    damage[FileIn(reason)].Regions.Add(peer.Region.Id.Value);
                }
            }
        }

        foreach ((string file, (string reason, SortedSet<ulong> regions)) in damage)
        {
            if (_findings.Exists(known => known.Part == file && known.IsEverywhere))
            {
                // Met before, where the store's own records are read.
                continue;
            }

            // What no read of a region meets, as a filter or what was deleted since: whoever has keys there.
            IEnumerable<ulong> touched = regions.Count > 0 ? regions
                : tables.Where(table => "engine/" + table.Name == file).SelectMany(RegionsIn);
            bool isMeta = tables.Any(table => "engine/" + table.Name == file && table.Family == ColumnFamily.Meta);
            _findings.Add(new Finding(file, reason, isMeta ? [] : [.. touched], IsEverywhere: isMeta));
        }
    }

    private static string? ReadAll(ReadOnlyEngine engine, RowRange range)
    {
        try
        {
            using IEngineIterator rows = engine.Iterate(range.Family, range.Start, range.End);
            for (rows.SeekToFirst(); rows.Valid; rows.Next())
            {
                // Each block is checked as it is read.
            }

            return null;
        }
        catch (EngineException e)
        {
            return e.Message;
        }
    }

    private IEnumerable<ulong> RegionsIn(TableFile table) => (_store?.Peers ?? []).Where(peer =>
        peer.Life is "live" or "quarantined"
        && RegionRows.Overlap(peer.Region, table.SmallestKey, table.LargestKey))
        .Select(static peer => peer.Region.Id.Value);

    private void CheckEngineLogs()
    {
        if (!Directory.Exists(_folder.EngineFolder))
        {
            return;
        }

        (EngineLogCount, IReadOnlyList<EngineLogBreak> breaks) =
            EngineLogCheck.Run(_folder.Files, _folder.EngineFolder);
        foreach (EngineLogBreak found in breaks.Where(static found => !found.IsTail))
        {
            _findings.Add(new Finding(
                "engine/" + found.File,
                $"the write-ahead log breaks off at offset {found.Offset} though more follows: a start replays it up "
                    + "to there, and takes the rest from the raft log if possible",
                [],
                IsEverywhere: true));
        }
    }

    /// <summary>Payloads have checksums of their own, from before they reached the log.</summary>
    private void CheckEntries(SharedLog? log, CancellationToken cancellationToken)
    {
        var entries = new List<LogEntry>();
        foreach (LogGroupState group in log?.Groups() ?? [])
        {
            try
            {
                for (ulong next = group.TruncatedIndex + 1; next <= group.LastIndex; next += (ulong)entries.Count)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    entries.Clear();
                    if (!log!.Read(group.Group, next, group.LastIndex + 1, ReadBytesMax, entries))
                    {
                        break;
                    }

                    EntryCount += (ulong)entries.Count;
                }
            }
            catch (LogDamagedException e)
            {
                _findings.Add(new Finding("log/" + e.File, e.Reason, [group.Group]));
            }
        }
    }

    /// <summary>The file that an error of the engine names, else the engine as a whole.</summary>
    private static string FileIn(string error) =>
        FileName().Match(error) is { Success: true } match ? "engine/" + match.Value : "engine/";

    [GeneratedRegex(@"\d{6,}\.(sst|log|blob)|MANIFEST-\d+|CURRENT")]
    private static partial Regex FileName();
}
