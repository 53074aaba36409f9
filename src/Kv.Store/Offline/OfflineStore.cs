// Owns the look into a store's folder while no store runs there: what meta says of the store and its regions, judged by
// the same rules as at a start. It changes nothing. What it does not know, because a newer version wrote it, is counted
// and passed over: nobody acts on what is shown here.
using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Protocol.Placement.V1;
using Kv.Store.Meta;

namespace Kv.Store.Offline;

/// <summary>What a store's engine and raft log hold, read once.</summary>
public sealed class OfflineStore
{
    /// <summary>Every first letter of a key in <c>meta</c>: MetaKeys, and identity and founding beside them.</summary>
    internal const string KnownKinds = "IFRAOPSQDTNMXLKVBUGW";

    private static readonly byte[] IdentityKey = [(byte)'I'];

    private readonly Dictionary<char, int> _rows = [];
    private readonly List<OfflinePeer> _peers = [];
    private Dictionary<RegionId, string> _damaged = [];

    private OfflineStore(IdentityRecord identity) => Identity = identity;

    /// <summary>Empty in a folder that belongs to no cluster yet.</summary>
    public IdentityRecord Identity { get; }

    /// <summary>Every region with a record, dead ones included, by rising id.</summary>
    public IReadOnlyList<OfflinePeer> Peers => _peers;

    /// <summary>Rows of <c>meta</c> by the letter of their kind (docs/internals/on-disk-format.md).</summary>
    public IReadOnlyDictionary<char, int> Rows => _rows;

    /// <summary>Rows that this version cannot read: of an unknown kind, or in an unknown format.</summary>
    public int UnknownRows { get; private set; }

    /// <summary>Why this folder must never serve again; null = nobody said so.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Why engine and raft log are not what they were when they last ran together; null = they are.</summary>
    public string? Apart { get; private set; }

    /// <summary>Regions in the raft log of which <c>meta</c> knows nothing (Truth law).</summary>
    public IReadOnlyList<ulong> UnknownGroups { get; private set; } = [];

    /// <summary>
    /// Whose folder it is, and whether it has had a raft log; an empty record in one that belongs to no cluster yet.
    /// Throws <see cref="EngineException"/> where the engine is damaged.
    /// </summary>
    public static IdentityRecord ReadIdentity(IEngineReader engine) =>
        engine.Get(ColumnFamily.Meta, IdentityKey) is { } bytes
            ? IdentityRecord.Parser.ParseFrom(bytes)
            : new IdentityRecord();

    /// <summary>
    /// Reads it all. Throws <see cref="EngineException"/> where the engine is damaged.
    /// </summary>
    /// <param name="engine">The engine, by any reader.</param>
    /// <param name="log">The raft log beside it; null = it cannot be read, and nothing is judged by it.</param>
    /// <param name="files">Where the snapshots lie that are being installed.</param>
    /// <param name="snapshotFolder">Need not be there.</param>
    public static OfflineStore Read(IEngineReader engine, ISharedLog? log, IFileSystem files, string snapshotFolder)
    {
        var store = new OfflineStore(ReadIdentity(engine))
        {
            Refusal = Lives.Refusal.Read(engine)?.Text,
            Apart = log is null ? null : FolderCheck.WhyNotTogether(engine, log),
        };
        store.CountRows(engine);
        var known = new HashSet<ulong>();
        store._damaged = DataDamage.Read(engine);
        using IEngineIterator rows = engine.Iterate(ColumnFamily.Meta, MetaKeys.RegionsStart, MetaKeys.RegionsEnd);
        var snapshots = new SnapshotFiles(files, snapshotFolder);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            known.Add(BinaryPrimitives.ReadUInt64BigEndian(rows.Key[1..]));
            try
            {
                store._peers.Add(store.ReadPeer(engine, log, snapshots, PeerRecord.Decode(rows.Value)));
            }
            catch (Exception e) when (e is MalformedDataException or InvalidProtocolBufferException)
            {
                store.UnknownRows++;
            }
        }

        store.UnknownGroups =
        [
            .. (log?.Groups() ?? []).Select(static group => group.Group)
                .Where(group => !known.Contains(group) && !MayLackRecord(engine, new RegionId(group))),
        ];
        return store;
    }

    /// <summary>The install of a peer's first snapshot writes the log before the record.</summary>
    private static bool MayLackRecord(IEngineReader engine, RegionId region) =>
        Lives.Quarantine.ReasonOf(engine, region) is not null
        || engine.Get(ColumnFamily.Meta, MetaKeys.Install(region)) is not null;

    private void CountRows(IEngineReader engine)
    {
        using IEngineIterator rows = engine.Iterate(ColumnFamily.Meta, default, null);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            char kind = rows.Key.IsEmpty ? '?' : (char)rows.Key[0];
            _rows[kind] = _rows.GetValueOrDefault(kind) + 1;
            if (!KnownKinds.Contains(kind, StringComparison.Ordinal))
            {
                UnknownRows++;
            }
        }
    }

    private OfflinePeer ReadPeer(IEngineReader engine, ISharedLog? log, SnapshotFiles snapshots, PeerRecord record)
    {
        RegionId region = record.Descriptor.Id;
        AppliedState applied = StoreMeta.ReadApplied(engine, record);
        SnapshotContent? installing = engine.Get(ColumnFamily.Meta, MetaKeys.Install(region)) is { } marker
            ? SnapshotContent.Decode(marker)
            : null;
        bool isJudged = record.Life == PeerLife.Live
            && record.Descriptor.PeerOn(new StoreId(Identity.StoreId)) is not null;
        bool isLogDamaged = log?.DamagedGroups.Any(damage => damage.Group == region.Value) == true;
        return new OfflinePeer
        {
            Region = record.Descriptor,
            Life = NameOf(record.Life),
            AppliedIndex = applied.Index.Value,
            AppliedTerm = applied.Term.Value,
            Revision = applied.Revision,
            Log = isLogDamaged ? null : log?.Find(region.Value),
            IsInstalling = installing is not null,
            Quarantine = Lives.Quarantine.ReasonOf(engine, region),
            DataDamage = _damaged.GetValueOrDefault(region),

            // While a snapshot is put in its place, or has to be, the log need not fit (Cut law).
            Doubt = installing is not null ? snapshots.WhyDamaged(installing)
                : isJudged && log is not null && !_damaged.ContainsKey(region) ? PeerFit.WhyNot(record, applied, log)
                : null,
        };
    }

    private static string NameOf(PeerLife life) => life switch
    {
        PeerLife.Live => "live",
        PeerLife.Quarantined => "quarantined",
        PeerLife.Tombstone => "removed",
        PeerLife.Merged => "merged",
        _ => throw Invariant.Unreachable(life),
    };
}
