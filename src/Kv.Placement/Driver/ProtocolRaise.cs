using Kv.Base;
using Kv.Placement.Cluster;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;

namespace Kv.Placement.Driver;

/// <summary>
/// Puts a newer protocol version in force as soon as every store of the cluster knows it (Apply law). It is recorded
/// first and never falls; stores hear of it from this one.
/// </summary>
internal sealed class ProtocolRaise(Leadership lead)
{
    private uint _recorded;

    // Use: what the newest write of the record holds; committed once that record is not open any more.
    private uint _wanted;

    /// <summary>In force, or about to be.</summary>
    public uint InForce => Math.Max(Math.Max(_recorded, _wanted), lead.Driver.State.ProtocolInForce);

    /// <summary>Stores that do not know the newest version of this one, as far as they have said.</summary>
    public IEnumerable<StoreId> Older =>
        lead.Stores.All.Where(static store => Newest(store) < ProtocolVersion.Newest).Select(static store => store.Id);

    public void Load(ProtocolRecord record) => _recorded = record.Version;

    /// <summary>Why a joining store cannot be taken in; null = it can.</summary>
    public string? WhyNotJoin(JoinRequest request) => request.NewestProtocol >= InForce
        ? null
        : $"protocol {InForce} is active in the cluster, and this binary supports up to {request.NewestProtocol}: "
            + "start a newer version";

    /// <summary>Goes one step further: tells what was recorded, or records what all stores know by now.</summary>
    public void Advance()
    {
        if (lead.Records.IsOpen(PlacementRecords.ProtocolKey))
        {
            return;
        }

        if (_wanted > _recorded)
        {
            _recorded = _wanted;
            lead.Log($"protocol {_recorded} is now active: every store supports it");
        }

        // To this store, from which the others hear it.
        lead.Driver.State.RaiseProtocol(_recorded);
        uint known = lead.Stores.All.Select(Newest).DefaultIfEmpty().Min();
        if (known > InForce && !lead.Stores.All.Any(IsHolding))
        {
            _wanted = known;
            lead.Records.Write(PlacementRecords.ProtocolKey, new ProtocolRecord { Version = known });
        }
    }

    private static bool IsHolding(StoreEntry store) => store.Labels().ContainsKey(ProtocolVersion.HoldLabel);

    /// <summary>
    /// 0 = it has not said. One that is silent or given up counts too, until it is removed: regions still have peers
    /// there, and would send them what it does not know.
    /// </summary>
    private static uint Newest(StoreEntry store) => store.Load?.NewestProtocol ?? 0;
}
