// Owns what people read about each reason. Both switches name every reason and have no case for the rest: a reason
// without a text does not compile.
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Balance;

public static class ReasonText
{
#pragma warning disable CS8524 // A number that is no reason at all may throw; a reason that is forgotten here may not.
    /// <summary>One line without a full stop, to be read behind "because".</summary>
    public static string Describe(Why why) => why.Reason switch
    {
        Reason.PeersInPlace => "its peers are where they should be",
        Reason.StoreDraining => $"store {why.Store} is being drained",
        Reason.StoreDown => $"store {why.Store} is down",
        Reason.PeerStopped => $"its peer on store {why.Store} has stopped: {why.Name}",
        Reason.StoreReplaced =>
            $"store {why.Store} counts as lost: a new store with an empty directory is at its address",
        Reason.StoreLost => $"store {why.Store} is permanently lost: 'unsafe recover' continued without it",
        Reason.LabelMissing => $"store {why.Store} lacks the label {why.Name}, which peers need",
        Reason.TooFewVoters => $"it has {why.Count} of {why.Of} voters",
        Reason.TooManyVoters => $"it has {why.Count} voters, {why.Of} are wanted",
        Reason.QuorumFull => $"it rejects writes, with {why.Count} of its {why.Of} voters on full disks",
        Reason.SpaceUneven =>
            $"store {why.Store} has filled {why.Count} % of its space for data, store {why.Other} {why.Of} %",
        Reason.PlaceShared => $"its peers on stores {why.Store} and {why.Other} share a place: {why.Name}",
        Reason.PeersUneven => $"store {why.Store} holds {why.Count} peers, store {why.Other} {why.Of}",
        Reason.BytesUneven => $"store {why.Store} holds {why.Count} bytes, store {why.Other} {why.Of}",
        Reason.MoveGivenUp => $"the peer on store {why.Store} was to replace another, and that move was aborted",
        Reason.Scattered => "its key range is being scattered",
        Reason.StoreStopping => $"store {why.Store} is stopping",
        Reason.StoreStalled => $"the disk of store {why.Store} hangs: the store still reports, but cannot write",
        Reason.StoreFull => $"the disk of store {why.Store} is full: {why.Count} bytes are free",
        Reason.LeadersEvicted => $"the leaders of store {why.Store} are evicted",
        Reason.StoreSlow => $"the disk of store {why.Store} is much slower than others",
        Reason.DiskSlow => SlownessRule.Describe(why.Store.Value, SlownessCause.Disk, why.Count, why.Of),
        Reason.StoreFar => SlownessRule.Describe(why.Store.Value, SlownessCause.Distance, why.Count, why.Of),
        Reason.StoreBadNetwork => $"the links of store {why.Store} lose packets or flap, or carry no appends",
        Reason.StoreCutFromPlacement => $"store {why.Store} runs and other stores hear it, but placement does not",
        Reason.LinkCut => $"the link between store {why.Store} and store {why.Other} is down",
        Reason.LeaderPreferred => $"leaders are preferred on stores like {why.Store}",
        Reason.LeadersUneven => $"store {why.Store} leads {why.Count} regions, store {why.Other} leads {why.Of}",
        Reason.LoadUneven => $"store {why.Store} has {why.Count} requests per second, store {why.Other} {why.Of}",
        Reason.LoadStuck => $"store {why.Store} has {why.Count} requests per second, store {why.Other} {why.Of}, "
            + $"and no peer of region {why.Region} to lead it",
        Reason.LeaderInTheWay => "the leader's own peer is being removed",
        Reason.NoOtherLeader => $"no other voter of region {why.Region} is caught up and allowed to lead",
        Reason.TooLarge => $"it has {why.Count} bytes, more than {why.Of}",
        Reason.TooManyKeys => $"it has {why.Count} keys, more than {why.Of}",
        Reason.TooBusy => $"it has {why.Count} requests per second, more than {why.Of}",
        Reason.TooHot =>
            $"region {why.Region} has {why.Count} requests per second, too many for any one store: {why.Of} are even",
        Reason.TooSmall => $"it has {why.Count} bytes, and regions below {why.Of} are merged with a neighbor",
        Reason.Asked => "asked for by an administrator",
        Reason.AskedMerge => $"it is being merged into region {why.Region}",
        Reason.Resumed => $"it was begun before placement moved here: {why.Name}",
        Reason.NoStoreForPeer => $"no other store can take a peer of it now: {DescribeLack(why)}",
        Reason.NoEmptierStore when why.Name is { } label =>
            $"store {why.Other} is running out of space; store {why.Store} could take its peers if it had the label "
                + label,
        Reason.NoEmptierStore =>
            $"store {why.Store} is running out of space, and no emptier store can take one of its peers without "
                + "bringing it closer to the region's other peers",
        Reason.NoPlaceApart => "no store in another place can take one of them",
        Reason.MovesFull => "the stores that would take or give a peer of it are moving as many as they may",
        Reason.NotSplitNow => $"region {why.Region} is not split for now: {why.Name}",
        Reason.TakesMostRequests =>
            $"it gets {why.Count} of the cluster's {why.Of} requests per second. Ascending keys, such as timestamps, "
            + "always load one region, however it is split: begin such keys with a hash or a tenant's id",
        Reason.NotMergedNow => $"it is not merged for now: {why.Name}",
        Reason.LearnerBehind => why.Count > 0
            ? $"its learner on store {why.Store} has not caught up: it is {why.Count} entries behind"
            : $"its learner on store {why.Store} has not caught up: that store has not reported it",
        Reason.NoLeader => "it has no leader now: its peers are electing one",
        Reason.MajorityLost =>
            $"{why.Count} of its {why.Of} voters are corrupt or on unreachable stores: the region has no quorum",
        Reason.StoreSilent => $"store {why.Store} is unreachable",
        Reason.BeingChanged => $"it is {why.Name}",
        Reason.Resting => $"an operator on it failed recently, so placement waits: {why.Name}",
        Reason.StoreWell => $"it is up and well; peers: {why.Count}, led: {why.Of}",
        Reason.StoreUnheard => "placement has not heard it since it took over",
        Reason.StoreCrowded => $"its disk is low on space, so it gives peers away: {why.Count} bytes are free",
        Reason.DrainDone => "it holds no peers, and can be removed",
        Reason.DrainGoes => $"peers left of the drain: {why.Count}, with {why.Of} bytes",
        Reason.DrainBlocked => $"peers left of the drain: {why.Count}; they cannot go: {why.Name}",
        Reason.RepairGoes => $"peers of store {why.Store} left to re-create: {why.Count}, with {why.Of >> 20} MiB",
        Reason.RepairBlocked => $"peers of store {why.Store} left to re-create: {why.Count}; they wait: {why.Name}",
        Reason.StoreNotReady => $"it runs, but is not ready: {why.Name}",
        Reason.WritesSlowed =>
            $"flow control slows the writers of store {why.Store}, at a write pressure of {why.Count} %: {why.Name}",
        Reason.ScansSkipRows =>
            $"recent scans of region {why.Region} on store {why.Store} skipped {why.Count} "
                + "deleted or expired rows each",
        Reason.SchedulerPaused => $"{why.Name} was paused by an administrator",
        Reason.SchedulerOff => $"the setting {why.Name} turns that off",
        Reason.PictureIncomplete => $"placement has just taken over, and {why.Count} stores have not reported yet",
        Reason.RegionsBlocked => $"no store can take the peers of {why.Count} regions, such as region {why.Region}",
        Reason.SchedulerRests => "there is nothing for it to do",
        Reason.SchedulerWorks => $"it is at work; operators open: {why.Count}",
    };

    /// <summary>The next step for an administrator, as a command if there is one; empty = none is needed.</summary>
    public static string Next(Why why) => why.Reason switch
    {
        Reason.StoreDown or Reason.StoreSilent =>
            $"start store {why.Store} again; its peers are re-created elsewhere after placement.storeDownMs",
        Reason.PeerStopped => $"check the disk of store {why.Store}; placement re-creates the peer",
        Reason.StoreStalled =>
            $"check the disk of store {why.Store}; its peers are re-created elsewhere after placement.storeDownMs",
        Reason.StoreReplaced => $"only if its directory still exists: start store {why.Store} with it again",
        Reason.LabelMissing => $"kvctl store label --store {why.Store} {why.Name}",
        Reason.LeadersEvicted => $"kvctl store evict-leaders --store {why.Store} --undo",
        Reason.StoreFar => $"unless store {why.Store} is at a remote site, check its network: kvctl cluster check",
        Reason.StoreSlow or Reason.DiskSlow =>
            $"check the disk of store {why.Store}; leaders return when it is as fast as others",
        Reason.StoreBadNetwork =>
            $"check the network of store {why.Store} and its MTU; leaders return when its links are stable",
        Reason.StoreCutFromPlacement or Reason.LinkCut => "repair the network, then: kvctl cluster check",
        Reason.StoreDraining => $"kvctl explain store {why.Store}",
        Reason.NoStoreForPeer => why.Name is { } label
            ? $"kvctl store label --store {why.Store} {label}"
            : "add a store: start one more kvserver with --join and the peer address of any other",
        Reason.NoPlaceApart => "add a store in another place, or kvctl placement rules check",
        Reason.WritesSlowed =>
            $"nothing, if it passes; otherwise give store {why.Store} a faster disk or more cores, or add stores",
        Reason.ScansSkipRows => "nothing, if it passes; otherwise close old views, or scan narrower ranges",
        Reason.StoreNotReady => "kvctl cluster check",
        Reason.DrainBlocked or Reason.RepairBlocked or Reason.NoOtherLeader => "kvctl store list",
        Reason.MovesFull => "wait, or allow more at a time: "
            + (why.Store.IsNone
                ? $"kvctl config set placement.peerMovesMax {why.Of}"
                : $"kvctl store limit --store {why.Store} --peer-moves {why.Of}"),
        Reason.LearnerBehind =>
            $"if the learner is not needed: kvctl region remove-peer --region {why.Region} --store {why.Store}",
        Reason.MajorityLost => why.Name is { Length: > 0 } silent
            ? "start these stores again; if they are permanently lost (add --surely-off if their machines are off): "
                + $"kvctl unsafe recover --failed-stores {silent} --dry-run"
            : "kvctl unsafe recover --dry-run",
        Reason.BeingChanged or Reason.SchedulerWorks => "kvctl operator list",
        Reason.Resting => "kvctl operator list --ended",
        Reason.NotSplitNow or Reason.TakesMostRequests => $"kvctl hot keys {why.Region}",
        Reason.RegionsBlocked => $"kvctl explain region {why.Region}",
        Reason.StoreUnheard => "check that the store runs and can reach the others",
        Reason.StoreFull =>
            $"delete keys, free disk space on store {why.Store}, or add a store; writes then resume",
        Reason.QuorumFull => "wait until placement has moved a peer; otherwise delete keys, or add a store",
        Reason.NoEmptierStore when why.Name is { } label => $"kvctl store label --store {why.Store} {label}",
        Reason.NoEmptierStore => $"add disk space, or add a store with the same labels as store {why.Store}",
        Reason.StoreCrowded => "add disk space, or add a store: start one more kvserver with --join",
        Reason.DrainDone => $"stop it, then kvctl store remove --store {why.Store}",
        Reason.SchedulerPaused => $"kvctl scheduler resume {why.Name}",
        Reason.SchedulerOff => $"kvctl config set {why.Name} {BuiltIn(why.Name!)}",
        Reason.PeersInPlace or Reason.StoreLost or Reason.TooFewVoters or Reason.TooManyVoters or Reason.PlaceShared
            or Reason.PeersUneven or Reason.BytesUneven or Reason.MoveGivenUp or Reason.Scattered
            or Reason.StoreStopping or Reason.LeaderPreferred or Reason.LeadersUneven or Reason.LoadUneven
            or Reason.LoadStuck or Reason.LeaderInTheWay or Reason.TooLarge or Reason.TooManyKeys or Reason.TooBusy
            or Reason.TooHot or Reason.TooSmall or Reason.Asked or Reason.AskedMerge or Reason.Resumed
            or Reason.NotMergedNow or Reason.NoLeader or Reason.StoreWell or Reason.DrainGoes
            or Reason.SpaceUneven or Reason.RepairGoes or Reason.PictureIncomplete or Reason.SchedulerRests => "",
    };
#pragma warning restore CS8524

    private static string DescribeLack(Why why) =>
        why.Name is { } label ? $"store {why.Store} could if it had the label {label}"
        : why.Store.IsNone ? $"its {why.Count} peers need a store each, with free space"
        : $"store {why.Store} could if it had more free space; the region has {why.Of} bytes";

    /// <summary>The built-in value of a setting.</summary>
    private static long BuiltIn(string setting) => PlacementSetting.Find(setting)!.Get(PlacementOptions.Default);

    /// <summary>The reason's name for programs: store-draining.</summary>
    public static string NameOf(Reason reason)
    {
        string name = $"{reason}";
        return string.Concat(name.Select((letter, i) =>
            i > 0 && char.IsUpper(letter) ? $"-{char.ToLowerInvariant(letter)}" : $"{char.ToLowerInvariant(letter)}"));
    }
}
