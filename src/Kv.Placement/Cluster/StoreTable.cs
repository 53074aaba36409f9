// Owns the list of stores in one leadership: those that belong to the cluster, and those that have left it. Invariant:
// the list number rises with every change that other stores or clients have to learn.
using System.Diagnostics.CodeAnalysis;
using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Cluster;

/// <summary>The stores of the cluster.</summary>
internal sealed class StoreTable(Leadership lead)
{
    /// <summary>The highest limit that an administrator can set for <see cref="PeerMovesMax"/>.</summary>
    public const int PeerMovesCeiling = 10_000;

    private readonly SortedDictionary<StoreId, StoreEntry> _stores = [];
    private readonly SortedDictionary<StoreId, StoreInfo> _removed = [];

    /// <summary>Of the removed stores, those that an unsafe recovery went on without.</summary>
    private int _lostCount;

    /// <summary>In order of id.</summary>
    public IReadOnlyCollection<StoreEntry> All => _stores.Values;

    /// <summary>Stores that have left for good: whatever they may still send is to be ignored.</summary>
    public IReadOnlyCollection<StoreInfo> Removed => _removed.Values;

    public ulong ListNumber { get; private set; } = 1;

    /// <summary>Whether an unsafe recovery has gone on without some store.</summary>
    public bool HasLostStores =>
        _lostCount > 0 || All.Any(store => store.Record.Lost || lead.Driver.State.IsLost(store.Id));

    /// <summary>
    /// A region with fewer voters lacks some. Stores that were declared lost count until others join.
    /// </summary>
    public int VotersMin => Math.Min(lead.Options.VotersPerRegion, _stores.Count + _lostCount);

    /// <summary>The same store with another incarnation.</summary>
    public static StoreInfo At(StoreInfo store, ulong incarnation)
    {
        StoreInfo other = store.Clone();
        other.Incarnation = incarnation;
        return other;
    }

    public StoreEntry? Find(StoreId id) => _stores.GetValueOrDefault(id);

    public bool TryFind(StoreId id, [NotNullWhen(true)] out StoreEntry? store) => _stores.TryGetValue(id, out store);

    public StoreInfo? FindRemoved(StoreId id) => _removed.GetValueOrDefault(id);

    /// <summary>The stores that use an address. One that was replaced has given it up.</summary>
    public IEnumerable<StoreEntry> At(string address) => _stores.Values.Where(store =>
        !store.IsGivenUp && PeerAddress.Normalise(store.Info.PeerAddress) == address);

    /// <summary>The stores that use the peer or the client address of this one.</summary>
    public IEnumerable<StoreEntry> Sharing(StoreInfo info) =>
        _stores.Values.Where(store => !store.IsGivenUp && PeerAddress.Shared(store.Info, info) is not null);

    /// <summary>Takes a record of the replicated state.</summary>
    public void Load(StoreRecord record)
    {
        var store = new StoreEntry(record);
        if (record.Removed)
        {
            _removed[store.Id] = Farewell(store.Info);
            _lostCount += record.Lost ? 1 : 0;
        }
        else
        {
            _stores[store.Id] = store;
        }
    }

    public StoreEntry Add(StoreRecord record)
    {
        var store = new StoreEntry(record);
        _stores[store.Id] = store;
        ListNumber++;
        ApplyRules(store);
        return store;
    }

    public void Remove(StoreEntry store)
    {
        _stores.Remove(store.Id);
        _removed[store.Id] = Farewell(store.Record.Store);
        _lostCount += store.Record.Lost ? 1 : 0;
        ListNumber++;
    }

    /// <summary>The store has another address, version or incarnation than before.</summary>
    public void Update(StoreEntry store, StoreInfo info)
    {
        store.Info = info;
        ApplyRules(store);
        ListNumber++;
    }

    /// <summary>To be called when the store's labels, or the rules, have changed.</summary>
    public void ApplyRules(StoreEntry store) => store.Place = StorePlace.Of(store.Labels(), lead.Settings.Rules);

    /// <summary>Most peers that placement moves by itself to the store, and from it, at a time.</summary>
    public int PeerMovesMax(StoreEntry store) => lead.Options.PeerMovesOpenMax == 0 ? 0
        : store.Record.PeerMovesMax > 0 ? (int)store.Record.PeerMovesMax
        : lead.Options.PeerMovesOpenMax;

    /// <summary>
    /// Whether the store's removal may be recorded already. Until that is certain it gets no peers: the next driver
    /// might not know the store that holds them.
    /// </summary>
    public bool IsLeaving(StoreEntry store) =>
        store.RemovalAsked && lead.Records.IsOpen(PlacementRecords.StoreKey(store.Id));

    /// <summary>Why a store can take neither peer nor leader now; null = it can.</summary>
    public string? Refuse(StoreId id) =>
        !TryFind(id, out StoreEntry? store) ? $"there is no store {id}"
        : !store.Reported || !lead.Liveness.IsUp(store) ? $"store {id} is unreachable"
        : store.Stopping ? $"store {id} is stopping"
        : IsLeaving(store) ? $"store {id} is being removed"
        : null;

    /// <summary>
    /// The highest incarnation there is: every store takes whatever this one may still send for outdated (Finding law).
    /// </summary>
    private static StoreInfo Farewell(StoreInfo store) => At(store, ulong.MaxValue);
}
