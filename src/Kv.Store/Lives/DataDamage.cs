// Owns the durable word that a region's data here is damaged while its log and its votes hold (Damage law): the peer
// goes on voting and acknowledging, applies and reads nothing, and never leads, until a snapshot has brought the data
// anew.
using System.Text;
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Meta;

namespace Kv.Store.Lives;

internal static class DataDamage
{
    public static void Add(IEngineBatch batch, RegionId region, string reason) =>
        batch.Put(ColumnFamily.Meta, MetaKeys.DataDamage(region), Encoding.UTF8.GetBytes(reason));

    /// <summary>Regions whose data is damaged here, each with what was found.</summary>
    public static Dictionary<RegionId, string> Read(IEngineReader engine)
    {
        var damaged = new Dictionary<RegionId, string>();
        using IEngineIterator rows = engine.Iterate(
            ColumnFamily.Meta, MetaKeys.DataDamageStart, MetaKeys.DataDamageEnd);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            damaged.Add(MetaKeys.RegionOf(rows.Key), Encoding.UTF8.GetString(rows.Value));
        }

        return damaged;
    }

    /// <summary>Whether the table may hold keys of the region.</summary>
    public static bool Touches(TableDamage table, RegionDescriptor region) =>
        RegionRows.Overlap(region, table.FirstKey, table.LastKey);

    /// <summary>
    /// Nobody could bring the region's data back: it stays, and what is damaged of it is answered by name.
    /// </summary>
    public static bool IsOnlyCopy(RegionDescriptor region) =>
        region.Peers.Count(static peer => peer.Role != PeerRole.Learner) == 1;

    /// <summary>The region's keys in the first of its corrupt tables; null = it has none, or another copy.</summary>
    public static CorruptKeys? KeysWithoutCopy(IReadOnlyList<TableDamage> tables, RegionDescriptor region)
    {
        if (tables.FirstOrDefault(one => Touches(one, region)) is not { } table || !IsOnlyCopy(region))
        {
            return null;
        }

        // A table may begin or end in another region, or among the outcomes of idempotency keys.
        byte[] start = region.Contains(table.FirstKey) ? table.FirstKey : region.Start;
        byte[] end = region.Contains(table.LastKey) ? [.. table.LastKey, 0] : region.End;
        return new CorruptKeys { StartKey = ByteString.CopyFrom(start), EndKey = ByteString.CopyFrom(end) };
    }
}
