// Owns what administrators do to regions while everything else goes wrong: splits by key and by size, merges, peers
// that move from store to store. All of it is asked of placement, as kvctl does. After the healing nothing new is
// begun.
using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;
using Kv.Simulation.Workload;

namespace Kv.Simulation;

public sealed class RegionChurn(
    SimOptions options, EventQueue events, DeterministicRandom random, RaftChecker raft, IReadOnlyList<SimStore> stores)
{
    /// <summary>More regions would only make a run longer.</summary>
    private const int RegionsMax = 24;

    private const int VotersMin = 3;

    private readonly KeySet _keys = new(options.Load.Keys);
    private bool _stopped;

    /// <summary>Changes by what was asked for and how it ended.</summary>
    public SortedDictionary<string, long> Done { get; } = new(StringComparer.Ordinal);

    public void Begin()
    {
        if (options.RegionChangeMs > 0)
        {
            ScheduleNext();
        }
    }

    public void Stop() => _stopped = true;

    private void ScheduleNext()
    {
        long afterMs = (long)(-Math.Log(1 - random.NextDouble()) * options.RegionChangeMs);
        events.After((100 + afterMs) * 1_000_000, "region change", () =>
        {
            if (!_stopped)
            {
                ChangeOne();
                ScheduleNext();
            }
        });
    }

    private void ChangeOne()
    {
        List<RegionDescriptor> regions = [.. raft.Regions.Where(static region => !region.IsSystem)];
        RegionDescriptor region = regions[random.Next(regions.Count)];
        if (regions.Count > 1 && random.Chance(regions.Count / (2.0 * RegionsMax)))
        {
            Merge(region, regions);
            return;
        }

        bool mayMove = stores.Count > VotersMin;
        if (!mayMove || random.Chance(0.5))
        {
            if (regions.Count < RegionsMax)
            {
                Split(region);
            }

            return;
        }

        List<ulong> holders = [.. region.Peers.Select(static peer => peer.Store.Value)];
        List<ulong> others = [.. stores.Select(static store => store.Id.Value).Where(id => !holders.Contains(id))];
        PeerChange? add = others.Count == 0 ? null : new PeerChange
        {
            Kind = random.Chance(0.2) ? PeerChangeKind.AddLearner : PeerChangeKind.AddVoter,
            StoreId = others[random.Next(others.Count)],
        };
        PeerChange remove = new() { Kind = PeerChangeKind.Remove, StoreId = holders[random.Next(holders.Count)] };
        int voters = region.Peers.Count(static peer => peer.Role == PeerRole.Voter);
        bool mayGo = voters > VotersMin
            || region.PeerOn(new StoreId(remove.StoreId))?.Role == PeerRole.Learner;
        if (add is null || (mayGo && random.Chance(0.5)))
        {
            if (mayGo)
            {
                Change(region, "remove a peer", [remove]);
            }
        }
        else if (add.Kind == PeerChangeKind.AddLearner || random.Chance(0.3))
        {
            Change(region, "add a peer", [add]);
        }
        else
        {
            Change(region, "move a peer", [add, remove]);
        }
    }

    private void Split(RegionDescriptor region)
    {
        if (random.Chance(0.3))
        {
            Ask(placement => placement.SplitRegion(
                region.Id, [], random.Next(2, 4), dryRun: false, result => Note("split by size", result.Refusal)));
            return;
        }

        bool splitsRange = options.Load.ScanningShare > 0 && random.Chance(0.6);
        byte[] key = KeySpace.ToInternal(
            splitsRange ? RangeBook.KeyOf(random.Next(100, 200))
            : random.Chance(0.7) ? _keys[random.Next(_keys.Count)]
            : [(byte)random.Next(256), (byte)random.Next(256)]);
        Ask(placement => placement.SplitRegion(
            default, [key], 0, dryRun: false, result => Note("split by key", result.Refusal)));
    }

    private void Merge(RegionDescriptor region, List<RegionDescriptor> regions)
    {
        RegionDescriptor? into = random.Chance(0.5)
            ? regions.Find(other => other.Start.AsSpan().SequenceEqual(region.End))
            : null;
        Ask(placement => placement.MergeRegions(
            region.Id, into?.Id ?? default, dryRun: false, result => Note("merge", result.Refusal)));
    }

    private void Change(RegionDescriptor region, string what, IReadOnlyList<PeerChange> changes) =>
        Ask(placement => placement.ChangePeers(
            region.Id, changes, dryRun: false, result => Note(what, result.Refusal)));

    /// <summary>Every store is asked: the one that runs placement acts.</summary>
    private void Ask(Action<PlacementDriver> ask)
    {
        foreach (SimStore store in stores)
        {
            if (store.Placement is { } placement && !store.Machine.IsPaused)
            {
                ask(placement);
            }
        }
    }

    private void Note(string what, string? refusal)
    {
        if (refusal?.Contains("known to placement", StringComparison.Ordinal) == true)
        {
            // Said by all stores but the one that runs it.
            return;
        }

        string name = $"region: {what} {(refusal is null ? "Ok" : "Refused")}";
        Done[name] = Done.GetValueOrDefault(name) + 1;
    }
}
