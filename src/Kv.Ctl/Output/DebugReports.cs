using System.Globalization;
using Kv.Base;
using Kv.Ctl.Offline;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Engine.RocksDb;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Store.Offline;

namespace Kv.Ctl.Output;

/// <summary>Reports on the folder of a store that does not run.</summary>
internal static class DebugReports
{
    /// <summary>Kinds of rows by their letters in docs/internals/on-disk-format.md.</summary>
    private static readonly (char Letter, string Title, string Name)[] Kinds =
        [('O', "outcome rows", "outcome_rows"), ('P', "installs begun", "installs")];

    public static Report Store(StoreFolder folder)
    {
        string? logProblem = null;
        OfflineStore store;
        IReadOnlyList<TableFile> tables;
        try
        {
            using ReadOnlyEngine engine = ReadOnlyEngine.Open(folder.EngineFolder);
            using SharedLog? log = OpenLog(folder, OfflineStore.ReadIdentity(engine).LogMade, ref logProblem);
            store = OfflineStore.Read(engine, log, folder.Files, folder.SnapshotFolder);
            tables = engine.Tables();
        }
        catch (EngineException e)
        {
            throw CtlException.Failure($"{e.Message}; see 'kvctl debug verify {folder.Path}'", e);
        }
        catch (MalformedDataException e)
        {
            throw StoreFolder.Unreadable(folder.Path, e);
        }

        IdentityRecord identity = store.Identity;
        string cluster = new ClusterId(identity.ClusterId).ToString();
        Report report = new Report()
            .Fact("folder", "folder", Cell.Of(folder.Path))
            .Fact("format", "format", Cell.Id(folder.Format))
            .Fact("cluster", "cluster_id", identity.ClusterId == 0 ? Cell.None : Cell.Of(cluster))
            .Fact("store", "store_id", Cell.IdOrNone(identity.StoreId))
            .Fact("starts", "incarnation", Cell.Id(identity.Incarnation))
            .Fact("must not serve", "refusal", Cell.OfOrNone(store.Refusal ?? identity.Refusal))
            .Fact("log and engine", "apart", Cell.OfOrNone(store.Apart ?? logProblem ?? ""))
            .Fact("data", "data_bytes", BytesOf(tables, ColumnFamily.Data))
            .Fact("sequences", "aux_bytes", BytesOf(tables, ColumnFamily.Aux))
            .Fact("about regions", "meta_bytes", BytesOf(tables, ColumnFamily.Meta))
            .Fact("not in tables yet", "engine_log_bytes", Cell.Bytes(StoreFolder.BytesOf(folder.EngineFolder, ".log")))
            .Fact("raft log", "log_bytes", Cell.Bytes(StoreFolder.BytesOf(folder.LogFolder, ".log")))
            .Fact("snapshots", "snapshot_bytes", Cell.Bytes(StoreFolder.BytesOf(folder.SnapshotFolder)));
        foreach ((char letter, string title, string name) in Kinds)
        {
            report.Fact(title, name, Cell.Of((ulong)store.Rows.GetValueOrDefault(letter)));
        }

        return report
            .Fact("unknown rows", "unknown_rows", Cell.Of((ulong)store.UnknownRows))
            .List(Regions(store));
    }

    public static Report Checkup(StoreFolder folder, FolderCheckup checkup)
    {
        var list = new ReportList("damage", [new("damaged", "part"), new("regions", "regions"), new("what", "reason")])
        {
            IsText = true,
        };
        foreach (Finding finding in checkup.Findings)
        {
            list.Rows.Add([Cell.Of(finding.Part), RegionIds(finding), Cell.Of(finding.Reason)]);
        }

        return new Report()
            .Fact("folder", "folder", Cell.Of(folder.Path))
            .Fact("whole", "whole", Cell.Of(checkup.Findings.Count == 0))
            .Fact("regions", "region_count", Cell.Of((ulong)checkup.RegionCount))
            .Fact("tables", "table_count", Cell.Of((ulong)checkup.TableCount))
            .Fact("engine logs", "engine_log_count", Cell.Of((ulong)checkup.EngineLogCount))
            .Fact("raft log entries", "entry_count", Cell.Of(checkup.EntryCount))
            .List(list);
    }

    private static SharedLog? OpenLog(StoreFolder folder, bool hadLog, ref string? problem)
    {
        try
        {
            return folder.OpenLog(hadLog);
        }
        catch (Exception e) when (e is LogDamagedException or LogFormatException)
        {
            problem = e.Message;
            return null;
        }
    }

    private static ReportList Regions(OfflineStore store)
    {
        var list = new ReportList(
            "regions",
            [
                new("region", "id", IsNumber: true), new("start", "start_key"), new("end", "end_key"),
                new("epoch", "epoch"), new("peers on", "store_ids"), new("state", "life"),
                new("applied", "applied", IsNumber: true), new("term", "applied_term", IsNumber: true, IsDetail: true),
                new("revision", "revision", IsNumber: true, IsDetail: true),
                new("log from", "log_first", IsNumber: true), new("to", "log_last", IsNumber: true),
                new("committed", "committed", IsNumber: true, IsDetail: true),
                new("log bytes", "log_bytes", IsNumber: true, IsDetail: true),
                new("installing", "installing", IsDetail: true), new("why", "doubt"),
            ]);
        foreach (OfflinePeer peer in store.Peers)
        {
            RegionDescriptor region = peer.Region;
            LogGroupState? log = peer.Log;
            list.Rows.Add(
                [
                    Cell.Id(region.Id.Value),
                    region.IsSystem ? Cell.None : Cell.Key(KeySpace.StartToUser(region.Start).ToArray()),
                    region.IsSystem ? Cell.None : Cell.Key(KeySpace.EndToUser(region.End).ToArray()),
                    Cell.Of(string.Create(
                        CultureInfo.InvariantCulture, $"{region.Epoch.ConfVersion}.{region.Epoch.Version}")),
                    StoreIds(region), Cell.Of(peer.Life),
                    Cell.Id(peer.AppliedIndex), Cell.Id(peer.AppliedTerm), Cell.Revision(peer.Revision),
                    log is { } known ? Cell.Id(known.TruncatedIndex + 1) : Cell.None,
                    log is { } last ? Cell.Id(last.LastIndex) : Cell.None,
                    log is { } hard ? Cell.Id(hard.HardState.Commit) : Cell.None,
                    log is { } held ? Cell.Bytes((ulong)held.Bytes) : Cell.None,
                    Cell.Of(peer.IsInstalling), Cell.OfOrNone(peer.Doubt ?? peer.Quarantine ?? peer.DataDamage ?? ""),
                ]);
        }

        return list;
    }

    private static Cell BytesOf(IEnumerable<TableFile> tables, ColumnFamily family) => Cell.Bytes(
        (ulong)tables.Where(table => table.Family == family).Sum(static table => table.Bytes));

    private static Cell StoreIds(RegionDescriptor region)
    {
        ulong[] ids = [.. region.Peers.Select(static peer => peer.Store.Value).Order()];
        ulong[] learn =
        [
            .. region.Peers.Where(static peer => peer.Role == PeerRole.Learner).Select(static peer => peer.Store.Value),
        ];
        Cell all = Numbers(ids);
        return learn.Length == 0 ? all
            : all with { Table = $"{string.Join(',', ids.Except(learn))}, learning: {string.Join(',', learn)}" };
    }

    private static Cell RegionIds(Finding finding) => finding.IsEverywhere
        ? new Cell("all, or not known", "all", static json => json.WriteNullValue())
        : Numbers(finding.Regions);

    private static Cell Numbers(IReadOnlyList<ulong> numbers)
    {
        string text = numbers.Count == 0 ? "-" : string.Join(',', numbers);
        return new Cell(text, text, json =>
        {
            json.WriteStartArray();
            foreach (ulong number in numbers)
            {
                json.WriteNumberValue(number);
            }

            json.WriteEndArray();
        });
    }
}
