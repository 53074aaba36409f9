// Owns the verdict on a store that claims another store's address, by a join or by a restart (Finding law). Invariant:
// a claim is rejected only after the holder has reported the address since, for the holder may have died or moved.
using Kv.Base;
using Kv.Placement.Cluster;
using Kv.Protocol.V1;

namespace Kv.Placement.Driver;

internal sealed class AddressClaims(StoreTable stores, Liveness liveness)
{
    /// <summary>Beyond this all claims are forgotten, which delays their verdicts by one report.</summary>
    private const int ClaimsMax = 1_024;

    /// <summary>For each claim, the holder's newest report when it was first made.</summary>
    private readonly Dictionary<Claim, (ulong Incarnation, ulong Sequence)> _claims = [];

    /// <summary>The other stores that have an address which this one reports, and which its record lacks.</summary>
    public StoreEntry[] HoldersOfNewAddresses(StoreEntry store)
    {
        StoreInfo recorded = store.Record.Store;
        if (store.Info.PeerAddress == recorded.PeerAddress && store.Info.ClientAddress == recorded.ClientAddress)
        {
            return [];
        }

        string[] added = [.. PeerAddress.AllOf(store.Info).Except(PeerAddress.AllOf(recorded), StringComparer.Ordinal)];
        return
        [
            .. stores.Sharing(store.Info)
                .Where(other => other != store && PeerAddress.AllOf(other.Info).Any(added.Contains)),
        ];
    }

    /// <summary>Null = no holder is known to run at the address, yet.</summary>
    /// <param name="claimant">Without an id if it joins.</param>
    /// <param name="attempt">Its join attempt or incarnation.</param>
    /// <param name="holders">Stores that have one of its addresses.</param>
    public string? WhyRejected(StoreInfo claimant, ulong attempt, IEnumerable<StoreEntry> holders)
    {
        if (_claims.Count >= ClaimsMax)
        {
            _claims.Clear();
        }

        foreach (StoreEntry holder in holders.Where(liveness.IsUp))
        {
            var claim = new Claim(claimant.Id, attempt, holder.Id);
            (ulong, ulong) newest = (holder.Incarnation, holder.Sequence);
            if (!_claims.TryAdd(claim, newest) && _claims[claim] != newest)
            {
                _claims.Remove(claim);
                string address = PeerAddress.Shared(claimant, holder.Info)!;
                string port = PeerAddress.AreSame(address, claimant.PeerAddress) ? "peer" : "client";
                return $"store {holder.Id} is running, and advertises {address} too: give this store an address of its "
                    + $"own (advertise.{port})";
            }
        }

        return null;
    }

    private readonly record struct Claim(ulong Claimant, ulong Attempt, StoreId Holder);
}
