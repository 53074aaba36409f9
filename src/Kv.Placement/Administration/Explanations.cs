using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Operators;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>
/// Explains to administrators why a region, a store or a scheduler is as it is. The reasons come from the code that
/// decides.
/// </summary>
internal sealed class Explanations(Leadership lead)
{
    public void Ask(ExplainRequest request, Action<Answer<ExplainResponse>> done)
    {
        (string subject, IReadOnlyList<CurrentReason>? reasons) = request.SubjectCase switch
        {
            ExplainRequest.SubjectOneofCase.RegionId => ExplainRegion(new RegionId(request.RegionId)),
            ExplainRequest.SubjectOneofCase.StoreId => ExplainStore(new StoreId(request.StoreId)),
            ExplainRequest.SubjectOneofCase.Scheduler => ExplainScheduler(request.Scheduler),
            _ => ("name a region, a store or a scheduler", null),
        };
        if (reasons is null)
        {
            done(Answer<ExplainResponse>.No(subject));
            return;
        }

        var response = new ExplainResponse { Subject = subject };
        response.Explanations.AddRange(reasons.OrderByDescending(static one => one.Blocks).Select(
            static one => new Explanation
            {
                Reason = ReasonText.NameOf(one.Why.Reason),
                Text = one.Why.ToString(),
                Next = ReasonText.Next(one.Cause ?? one.Why),
                Blocks = one.Blocks,
                MsLeft = (ulong)Math.Max(0, one.MsLeft),
            }));
        done(new Answer<ExplainResponse>(response));
    }

    private (string Subject, IReadOnlyList<CurrentReason>? Reasons) ExplainScheduler(string name) =>
        lead.Schedulers.Find(name) is { } scheduler
            ? ($"{name}: {scheduler.Does}", [scheduler.Explain()])
            : ($"there is no scheduler '{name}': kvctl scheduler list", null);

    private (string Subject, IReadOnlyList<CurrentReason>? Reasons) ExplainRegion(RegionId id)
    {
        if (lead.Regions.Find(id) is not { } region)
        {
            return (AskedOperators.Unknown(id), null);
        }

        var reasons = new List<CurrentReason>();
        bool isComplete = lead.Liveness.CheckComplete();
        if (!isComplete)
        {
            reasons.Add(lead.Liveness.WhyIncomplete());
        }

        AddLiveness(region, reasons);
        Operator? open = lead.Operators.Find(id);
        if (open is not null)
        {
            AddOperator(open, reasons);
        }

        if (lead.Operators.FindRest(id) is { } rest)
        {
            reasons.Add(new CurrentReason(
                new Why(Reason.Resting) { Name = rest.Why }, Blocks: true, rest.Until.MsSince(lead.Now)));
        }

        // Before that, a store that has not reported yet would be taken for one that is down.
        if (isComplete && !region.LeaderStore.IsNone && open is null)
        {
            AddPeers(region, reasons);
        }

        reasons.AddRange(lead.Schedulers.ExplainRange(region));
        AddSkew(region, reasons);
        AddWritePressure(region.Descriptor.Peers.Select(static peer => peer.Store), reasons);
        reasons.AddRange(region.Descriptor.Peers.SelectMany(peer => SkippingScansOn(peer.Store))
            .Where(reason => reason.Why.Region == id));
        string role = region.Descriptor.IsSystem
            ? "the system region, never split or merged"
            : $"{region.Bytes} bytes";
        string led = !lead.Liveness.IsLed(region) ? "without a leader" : $"led by store {region.LeaderStore}";
        return ($"region {id}: {role}, {led}", reasons);
    }

    private void AddSkew(RegionEntry region, List<CurrentReason> reasons)
    {
        const long NotableRequests = 100;
        long own = (long)region.RequestsPerSecond;
        long all = lead.Stores.All.Sum(store => lead.Regions.HoldingOf(store.Id).Requests);
        if (own >= NotableRequests && 3 * own > 2 * all)
        {
            reasons.Add(new CurrentReason(
                new Why(Reason.TakesMostRequests) { Region = region.Descriptor.Id, Count = own, Of = all }));
        }
    }

    private void AddLiveness(RegionEntry region, List<CurrentReason> reasons)
    {
        // A store that only placement cannot hear still votes and leads, and a recovery without it is rejected.
        bool isHidden = region.Descriptor.Peers.Any(peer => IsCutFromPlacement(peer.Store));
        if (lead.Liveness.WhyStuck(region) is { } stuck && !isHidden)
        {
            reasons.Add(new CurrentReason(stuck, Blocks: true));
        }

        foreach (PeerDescriptor peer in region.Descriptor.Peers.Where(peer => lead.Liveness.IsSilent(peer.Store)))
        {
            if (lead.Stores.TryFind(peer.Store, out StoreEntry? store))
            {
                reasons.Add(store.IsGivenUp
                    ? new CurrentReason(lead.Views.Of(store).WhyNoPeers!.Value)
                    : new CurrentReason(
                        new Why(IsCutFromPlacement(peer.Store) ? Reason.StoreCutFromPlacement : Reason.StoreSilent)
                        {
                            Store = peer.Store,
                        },
                        MsLeft: lead.Liveness.MsUntilDown(store)));
            }
        }
    }

    private bool IsCutFromPlacement(StoreId id) =>
        lead.Stores.TryFind(id, out StoreEntry? store) && lead.Links.IsCutFromPlacement(store);

    private void AddOperator(Operator open, List<CurrentReason> reasons)
    {
        string refused = open.LastRefusal is { } last ? $"; still tried, for {last}" : "";
        reasons.Add(new CurrentReason(
            new Why(Reason.BeingChanged) { Name = $"{open.Doing}: {open.What}, because {open.Why}{refused}" },
            MsLeft: lead.Operators.History.MsLeft(open)));
        if (open.WaitsForLeader)
        {
            reasons.Add(new CurrentReason(new Why(Reason.LeaderInTheWay)));
        }
    }

    private void AddPeers(RegionEntry region, List<CurrentReason> reasons)
    {
        foreach (CurrentReason reason in lead.Schedulers.RepairPeers.Explain(region))
        {
            if (!reasons.Exists(one => one.Why == reason.Why))
            {
                reasons.Add(reason);
            }
        }

        if (lead.Stores.TryFind(region.LeaderStore, out StoreEntry? leads))
        {
            reasons.AddRange(lead.Schedulers.BalanceLeaders.Explain(leads, [region]));
        }

        AddLearners(region, reasons);
    }

    /// <summary>
    /// Learners that do not catch up. Only people know whether one is wanted, or was left by a change that failed.
    /// </summary>
    private void AddLearners(RegionEntry region, List<CurrentReason> reasons)
    {
        foreach (PeerDescriptor peer in region.Descriptor.Peers.Where(static peer => peer.Role == PeerRole.Learner))
        {
            ulong? applied = region.AppliedOn(peer.Store);
            if (applied is null || applied + lead.Options.LagEntriesMax < region.Committed)
            {
                reasons.Add(new CurrentReason(new Why(Reason.LearnerBehind)
                {
                    Store = peer.Store,
                    Region = region.Descriptor.Id,
                    Count = applied is { } index ? (long)(region.Committed - index) : 0,
                }));
            }
        }
    }

    private (string Subject, IReadOnlyList<CurrentReason>? Reasons) ExplainStore(StoreId id)
    {
        if (!lead.Stores.TryFind(id, out StoreEntry? store))
        {
            return ($"store {id} is not known to placement", null);
        }

        var reasons = new List<CurrentReason>();
        StoreView view = lead.Views.Of(store);
        if (IsCutFromPlacement(id))
        {
            reasons.Add(new CurrentReason(
                new Why(Reason.StoreCutFromPlacement) { Store = id }, Blocks: true, lead.Liveness.MsUntilDown(store)));
        }
        else
        {
            AddSilence(store, view, reasons);
        }

        reasons.AddRange(lead.Links.CutFrom(store).Select(
            other => new CurrentReason(new Why(Reason.LinkCut) { Store = id, Other = other })));
        if (view.WhyNoPeers is { Reason: not Reason.StoreDraining } noPeers)
        {
            reasons.Add(WhyNoPeers(store, view, noPeers));
        }

        if (!view.Draining)
        {
            reasons.AddRange(lead.Schedulers.BalanceLeaders.Explain(store, lead.Regions.HoldingOf(id).Led));
        }

        if (view.Health is { IsLowOnSpace: true, IsFull: false })
        {
            reasons.Add(new CurrentReason(
                new Why(Reason.StoreCrowded) { Count = (long)(store.Load?.FreeBytes ?? 0) }, Blocks: true));
        }

        if (lead.Liveness.CheckComplete() && lead.Schedulers.BalancePeers.Explain(view) is { } keepsPeers)
        {
            reasons.Add(keepsPeers);
        }

        if (view.Draining)
        {
            reasons.Add(lead.Drains.Explain(store));
        }

        if (lead.Liveness.ReportsAStall(store) && !reasons.Exists(static one => one.Why.Reason == Reason.StoreStalled))
        {
            reasons.Add(new CurrentReason(new Why(Reason.StoreStalled) { Store = id }));
        }

        AddRepairs(store, reasons);
        AddWritePressure([id], reasons);
        if (reasons.Count == 0)
        {
            AddShare(lead.Regions.HoldingOf(id), reasons);
        }

        reasons.AddRange(SkippingScansOn(id));
        IReadOnlyList<StoreId> group = lead.Views.Groups().Of(id);
        string inGroup = group.Count == 0 ? "" : $", in the group of stores {string.Join(", ", group.Order())}";
        return ($"store {id} at {store.Info.ClientAddress}{inGroup}", reasons);
    }

    /// <summary>The store's own repair, and that of the stores which it replaces.</summary>
    private void AddRepairs(StoreEntry store, List<CurrentReason> reasons)
    {
        if (lead.Liveness.WhyNotReady(store) is { } whyNot)
        {
            reasons.Add(new CurrentReason(new Why(Reason.StoreNotReady) { Name = whyNot }));
        }

        foreach (StoreEntry lost in lead.GivenUp.PredecessorsOf(store).Prepend(store))
        {
            if (lead.Drains.ExplainRepair(lost) is { } repair)
            {
                reasons.Add(repair);
            }
        }
    }

    private void AddWritePressure(IEnumerable<StoreId> stores, List<CurrentReason> reasons)
    {
        foreach (StoreId id in stores)
        {
            if (lead.Stores.TryFind(id, out StoreEntry? store) && lead.Liveness.IsUp(store)
                && WritePressureReasons.Of(store) is { } slowed)
            {
                reasons.Add(slowed);
            }
        }
    }

    private IEnumerable<CurrentReason> SkippingScansOn(StoreId id)
    {
        if (!lead.Stores.TryFind(id, out StoreEntry? store) || !lead.Liveness.IsUp(store) || store.Load is null)
        {
            return [];
        }

        return store.Load.Skipping.Select(scans => new CurrentReason(new Why(Reason.ScansSkipRows)
        {
            Store = id,
            Region = new RegionId(scans.RegionId),
            Count = (long)scans.RowsPerScan,
        }));
    }

    private void AddSilence(StoreEntry store, StoreView view, List<CurrentReason> reasons)
    {
        if (!store.Reported && lead.Liveness.IsUp(store))
        {
            reasons.Add(new CurrentReason(new Why(Reason.StoreUnheard), MsLeft: lead.Liveness.LeaseMsLeft));
        }
        else if (!view.Up && !view.Down && !lead.Liveness.ReportsAStall(store))
        {
            reasons.Add(new CurrentReason(
                new Why(Reason.StoreSilent) { Store = store.Id }, Blocks: true, lead.Liveness.MsUntilDown(store)));
        }
    }

    private CurrentReason WhyNoPeers(StoreEntry store, StoreView view, Why noPeers)
    {
        // A store that was given up is removed without a command.
        if (store.IsGivenUp)
        {
            return new CurrentReason(noPeers);
        }

        bool isEmpty = view.Down && lead.Liveness.CheckComplete()
            && lead.Regions.HoldingOf(store.Id).Held.Count == 0 && !lead.Regions.HasGap();
        return new CurrentReason(
            noPeers,
            Blocks: view.Down && !isEmpty,
            Cause: isEmpty ? new Why(Reason.DrainDone) { Store = store.Id } : null);
    }

    /// <summary>Nothing is wrong with the store, but it may have fewer peers than others.</summary>
    private void AddShare(StoreHolding holding, List<CurrentReason> reasons)
    {
        double mean = lead.Stores.All.Average(store => lead.Regions.HoldingOf(store.Id).Held.Count);
        if (holding.Held.Count < mean - 1 && lead.Schedulers.BalancePeers.WhyOff is { } off)
        {
            reasons.Add(new CurrentReason(off, Blocks: true));
        }

        var well = new Why(Reason.StoreWell) { Count = holding.Held.Count, Of = holding.Led.Count };
        reasons.Add(new CurrentReason(well));
    }
}
