using Kv.Base;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Operators;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>
/// What administrators want of single stores: drains, labels, limits, removals. A wish takes effect when it is
/// recorded.
/// </summary>
internal sealed class StoreWishes(Leadership lead)
{
    public const int LabelLengthMax = 64;

    private const int LabelsMax = 64;

    public void Ask(DrainStoreRequest request, Action<Answer<DrainStoreResponse>> done) => Ask(
        request.StoreId,
        request.DryRun,
        done,
        status =>
        {
            // A dry run shows how much there is to move, and whether it can be moved.
            status.Drain ??= request is { DryRun: true, Undo: false }
                && lead.Stores.TryFind(new StoreId(request.StoreId), out StoreEntry? store)
                ? lead.Drains.Of(store)
                : null;
            return new DrainStoreResponse { Store = status };
        },
        store =>
        {
            StoreRecord record = store.Record.Clone();
            record.Draining = !request.Undo;
            return (record, null);
        });

    public void Ask(ChangeStoreRequest request, Action<Answer<ChangeStoreResponse>> done) => Ask(
        request.StoreId,
        request.DryRun,
        done,
        static store => new ChangeStoreResponse { Store = store },
        store => Change(store, request));

    public void Ask(RemoveStoreRequest request, Action<Answer<RemoveStoreResponse>> done) => Ask(
        request.StoreId,
        request.DryRun,
        done,
        static store => new RemoveStoreResponse { Store = store },
        store =>
        {
            StoreRecord record = store.Record.Clone();
            record.Removed = true;
            return RefuseRemoval(store) is { } refusal ? (null, refusal) : (record, null);
        });

    /// <summary>Why the store cannot be removed from the cluster; null = it can.</summary>
    public string? RefuseRemoval(StoreEntry store)
    {
        int held = lead.Regions.HoldingOf(store.Id).Held.Count;
        return held > 0 && store.Record.Draining
            ? $"store {store.Id} is being drained and still holds {held} peers: kvctl explain store {store.Id}"
            : held > 0 ? $"store {store.Id} holds {held} peers: kvctl store drain --store {store.Id} first"
            : !lead.Liveness.CheckComplete() ? "not all stores have reported their regions yet, try again"
            : lead.Regions.HasGap() ? Drains.UnknownRegions
            : lead.Operators.All.Any(open => open.Touches(store.Id))
                ? $"store {store.Id} is getting a peer at this moment: drain it first, or try again"
            : null;
    }

    /// <summary>
    /// Records what is wanted of a store. If it is not known whether that was recorded, the former record is written
    /// again: the change must not take effect with a later one.
    /// </summary>
    public void Record(StoreEntry store, StoreRecord record, Action<bool> told)
    {
        byte[] key = PlacementRecords.StoreKey(store.Id);
        store.RemovalAsked = record.Removed;
        lead.Records.Write(key, record, committed =>
        {
            if (committed)
            {
                OnRecorded(store, record);
            }
            else if (lead.Stores.Find(store.Id) == store)
            {
                lead.Records.Write(key, store.Record);
            }

            told(committed);
        });
    }

    private static (StoreRecord? Record, string? Refusal) Change(StoreEntry store, ChangeStoreRequest request)
    {
        StoreRecord record = store.Record.Clone();
        foreach ((string name, string value) in request.Labels)
        {
            if (name.Length is 0 or > LabelLengthMax || value.Length > LabelLengthMax || name.Contains('='))
            {
                return (null, $"'{name}={value}' is not a label: name and value have up to {LabelLengthMax} letters, "
                    + "the name at least one, and no '='");
            }

            record.Labels[name] = value;
        }

        if (record.Labels.Count > LabelsMax)
        {
            return (null, $"a store has {LabelsMax} labels at most");
        }

        if (request.PeerMovesMax > StoreTable.PeerMovesCeiling)
        {
            return (null, $"at most {StoreTable.PeerMovesCeiling} peers can be moved at a time");
        }

        record.PeerMovesMax = request.HasPeerMovesMax ? request.PeerMovesMax : record.PeerMovesMax;
        record.LeadersEvicted = request.HasLeadersEvicted ? request.LeadersEvicted : record.LeadersEvicted;
        return (record, null);
    }

    /// <summary>
    /// Records a wish for a store when <paramref name="wish"/> gives a record, then answers with the store's status.
    /// </summary>
    private void Ask<T>(
        ulong id,
        bool dryRun,
        Action<Answer<T>> done,
        Func<StoreStatus, T> answer,
        Func<StoreEntry, (StoreRecord? Record, string? Refusal)> wish)
        where T : class => lead.AfterRecord(PlacementRecords.StoreKey(new StoreId(id)), done, () =>
    {
        if (!lead.Stores.TryFind(new StoreId(id), out StoreEntry? store))
        {
            done(AnswerWithout(new StoreId(id), answer));
            return;
        }

        (StoreRecord? record, string? refusal) = wish(store);
        if (record is null)
        {
            done(Answer<T>.No(refusal!));
        }
        else if (dryRun || record.Equals(store.Record))
        {
            done(new Answer<T>(answer(lead.Status.Of(store))));
        }
        else
        {
            Record(store, record, committed => done(committed
                ? new Answer<T>(answer(lead.Status.Of(store)))
                : Answer<T>.No($"the change of store {store.Id} may not have been recorded; try again")));
        }
    });

    /// <summary>A removal that is repeated, because its first answer was lost, is done.</summary>
    private Answer<T> AnswerWithout<T>(StoreId id, Func<StoreStatus, T> answer)
        where T : class =>
        typeof(T) == typeof(RemoveStoreResponse) && lead.Stores.FindRemoved(id) is { } gone
            ? new Answer<T>(answer(new StoreStatus
            {
                Store = StoreTable.At(gone, incarnation: 0),
                State = StoreState.Silent,
            }))
            : Answer<T>.No($"store {id} is not known to placement");

    private void OnRecorded(StoreEntry store, StoreRecord record)
    {
        if (record.Draining != store.Record.Draining)
        {
            OnDrainChanged(store, record.Draining);
        }

        if (record.Replaced && !store.Record.Replaced)
        {
            lead.Log($"store {store.Id} counts as lost, because another store is at its address "
                + store.Info.PeerAddress);
        }

        if (record.Lost && !store.Record.Lost)
        {
            lead.Log($"store {store.Id} is permanently lost, because unsafe recovery continued without it");
        }

        store.Record = record;
        if (record.Removed)
        {
            string why = record.Lost ? "it holds no peers"
                : record.Replaced ? "it holds no peers, and another store has its address"
                : "an administrator asked for it";
            lead.Log($"store {store.Id} left the cluster permanently, because {why}");
            lead.Stores.Remove(store);
        }

        lead.Stores.ApplyRules(store);
        lead.Rounds.Hurry();
    }

    private void OnDrainChanged(StoreEntry store, bool isDraining)
    {
        string wish = isDraining ? "is being drained" : "may hold peers again";
        lead.Log($"store {store.Id} {wish}, because an administrator asked for it");
        lead.Drains.Forget(store.Id);
        foreach (Operator open in isDraining ? [] : lead.Operators.All.ToArray())
        {
            if (!open.IsAsked && open.Touches(store.Id))
            {
                lead.Operators.End(open, "the drain was cancelled");
            }
        }
    }
}
