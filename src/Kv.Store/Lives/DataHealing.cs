using Kv.Base;
using Kv.Engine;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Lives;

/// <summary>
/// Data that is damaged, and how it heals (Damage law): the peer keeps its vote and its log, gives everything else
/// up, and asks its leader for a snapshot.
/// </summary>
internal sealed class DataHealing(LoopParts loop)
{
    private const int AskForDataMs = 500;

    /// <summary>A table that had to stay may be free to go later.</summary>
    private const int GiveUpAgainMs = 10_000;

    private readonly Dictionary<string, Instant> _tablesSeen = new(StringComparer.Ordinal);
    private readonly HashSet<RegionId> _damaged = [];
    private readonly List<TableDamage> _dropping = [];
    private Instant _dataAskedAt;

    /// <summary>Peers here whose data is damaged and not yet made anew.</summary>
    public int DamagedCount => _damaged.Count;

    /// <summary>Damaged data that was made anew since the start.</summary>
    public long HealedCount { get; private set; }

    public bool IsDroppingIn(Protocol.RegionDescriptor region) =>
        _dropping.Exists(table => DataDamage.Touches(table, region));

    public void Tick()
    {
        // A peer that is being installed is in no table of regions, so it would not hear that its data has gone.
        foreach (TableDamage table in loop.Context.Engine.DamagedTables.Where(one => !loop.Installs.Touch(one)))
        {
            if (!_tablesSeen.TryGetValue(table.File, out Instant seen) || loop.Now.MsSince(seen) >= GiveUpAgainMs)
            {
                if (seen == Instant.Zero)
                {
                    StoreLog.TableDamaged(loop.Context.Logger, table.File, table.Reason);
                }

                _tablesSeen[table.File] = loop.Now;
                GiveUp(table);
            }
        }

        if (_damaged.Count == 0 || loop.Now.MsSince(_dataAskedAt) < AskForDataMs)
        {
            return;
        }

        _dataAskedAt = loop.Now;
        foreach (RegionId id in _damaged.ToArray())
        {
            if (loop.Peers.Find(id) is { Handle.Damage: not null } peer)
            {
                AskForData(peer);
            }
            else if (!loop.Installs.IsUnderWay(id))
            {
                _damaged.Remove(id);
            }
        }
    }

    private void GiveUp(TableDamage table)
    {
        if (table.Family == ColumnFamily.Meta)
        {
            // What this store knows of all its peers lies there; a start mends it before anyone relies on it.
            MetaRescue.Suspect(loop.Context.Engine, table.File);
            throw new EngineDamagedException(
                $"table {table.File} of meta is corrupt ({table.Reason}): the next start repairs it", table);
        }

        // A stopped peer keeps its bytes: they may be the last ones of its region.
        if (loop.Stopped.All.Values.FirstOrDefault(stopped => DataDamage.Touches(table, stopped.Region)) is { } stopped)
        {
            StoreLog.TableStays(
                loop.Context.Logger,
                table.File,
                $"region {stopped.Region.Id} has stopped here and is not replaced yet");
            return;
        }

        _dropping.Add(table);
        loop.Apply.Post(new GiveUpTable(table, why =>
        {
            loop.Post(_ => _dropping.Remove(table));
            if (why is not null)
            {
                StoreLog.TableStays(loop.Context.Logger, table.File, why);
            }
        }));
    }

    public void OnDataGivenUp(IReadOnlyList<RegionHandle> regions)
    {
        foreach (RegionHandle region in regions)
        {
            StoreLog.DataDamaged(loop.Context.Logger, region.Id.Value, region.Self.Value, region.Damage ?? "");
            if (loop.Peers.Find(region.Id) is { } peer && peer.Handle == region)
            {
                StandBack(peer);
            }
        }
    }

    /// <summary>Its log and its votes go on; a leader hands over to whom the core chooses.</summary>
    public void StandBack(StorePeer peer)
    {
        _damaged.Add(peer.Handle.Id);
        loop.Sleep.Wake(peer);
        peer.Core.StandsBack = true;
        peer.Handle.Gate = null;
        peer.Rounds.Fail(RefuseReads(peer));
        loop.Peers.Touch(peer);
    }

    private void AskForData(StorePeer peer)
    {
        loop.Sleep.Wake(peer);

        // It applies nothing, so its membership may lack the leader.
        if (!peer.Core.IsLeader && peer.StoreOf(peer.Core.Leader) is { IsNone: false } store)
        {
            var leader = new Protocol.PeerDescriptor(peer.Core.Leader, store, default);
            loop.Outbox.Notify(peer, leader, NoticeKind.DataDamaged, peer.Handle.Applied);
        }
    }

    /// <summary>What a peer answers that must not read.</summary>
    public Protocol.V1.RegionError RefuseReads(StorePeer peer) => peer.Handle.Damage is null
        ? loop.Merges.RefusePrepared(peer)
        : Errors.NotLeader(peer.Handle, loop.Stores.Find, maybeApplied: false);

    public void NoteHealed(RegionId region)
    {
        if (_damaged.Remove(region))
        {
            HealedCount++;
            StoreLog.DataHealed(loop.Context.Logger, region.Value);
        }
    }
}
