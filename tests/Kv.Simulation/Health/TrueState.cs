// Owns what is really wrong with a cluster, and since when. It looks into the machines, and shares no code with the
// health check.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Simulation.Operators;
using Kv.Store.Regions;

namespace Kv.Simulation.Health;

internal sealed class TrueState(OperatorWorld world, Machine[] machines)
{
    private const int Voters = 3;
    private const int BetweenLeadersMs = 500;
    private const int ReconnectMs = 2_000;

    private readonly Dictionary<TrueFault, Instant> _since = [];
    private readonly Dictionary<TrueFault, Instant> _lastSeen = [];
    private readonly Dictionary<RegionId, RegionDescriptor> _regions = [];
    private readonly Dictionary<RegionId, Instant> _lastLed = [];
    private readonly Dictionary<RegionId, Instant> _lastWhole = [];
    private readonly Dictionary<RegionId, (ulong Term, ulong Applied)> _progress = [];
    private readonly Dictionary<(Machine, Machine), Instant> _lastCut = [];

    /// <summary>In their newest form.</summary>
    public IReadOnlyCollection<RegionDescriptor> Regions => _regions.Values;

    public Machine MachineOf(StoreId store) => machines.First(machine => machine.Directory.Owner!.Id == store);

    public bool WasSeenSince(Instant since, params TrueFault[] faults) =>
        faults.Any(fault => _lastSeen.TryGetValue(fault, out Instant seen) && seen >= since);

    /// <summary>Elections in several regions, one after another, are not one fault.</summary>
    public bool HasLastedSince(Instant since, TrueFault fault) => fault == TrueFault.NoLeader
        ? Regions.Any(region => _lastLed[region.Id] <= since)
        : _since.TryGetValue(fault, out Instant began) && began <= since;

    public void Look()
    {
        Machine[] running = [.. machines.Where(static machine => machine.Store is not null)];
        foreach (Machine machine in running)
        {
            foreach (RegionHandle region in machine.Store!.Table.All)
            {
                NoteRegion(region);
            }
        }

        Note(TrueFault.StoreDown, running.Length < machines.Length);
        Note(TrueFault.LinkCut, running.Any(machine => machine.Side != running[0].Side));
        foreach (Machine one in machines)
        {
            foreach (Machine other in machines.Where(other => other.Side != one.Side))
            {
                _lastCut[(one, other)] = world.Clock.Now;
            }
        }

        Note(TrueFault.NoQuorum, Regions.Any(region => !HasQuorum(region, linkedMs: 0)));
        Note(TrueFault.QuorumReconnects, Regions.Any(region => !HasQuorum(region, ReconnectMs)));
        Note(TrueFault.NoLeader, Regions.Any(one => world.Clock.Now.MsSince(_lastLed[one.Id]) >= BetweenLeadersMs));
        Note(TrueFault.VoterMissing, Regions.Any(
            region => VotersOf(region).Count() < Voters || VotersOf(region).Any(static one => one.Store is null)));
        foreach (RegionDescriptor region in Regions.Where(region => !_lastWhole.ContainsKey(region.Id)
            || _since.ContainsKey(TrueFault.LinkCut) || _since.ContainsKey(TrueFault.NoQuorum)
            || VotersOf(region).All(one => one.Store is null || one.Store.Table.Find(region.Id) is not null)))
        {
            _lastWhole[region.Id] = world.Clock.Now;
        }

        Note(TrueFault.VoterEmpty, Regions.Any(one => world.Clock.Now.MsSince(_lastWhole[one.Id]) >= BetweenLeadersMs));
        Note(TrueFault.RackShared, Regions.Any(SharesARack));
    }

    private IEnumerable<Machine> VotersOf(RegionDescriptor region) =>
        region.Peers.Where(static peer => peer.Role != PeerRole.Learner).Select(peer => MachineOf(peer.Store));

    private bool SharesARack(RegionDescriptor region) => region.Peers
        .Where(static peer => peer.Role is PeerRole.Voter or PeerRole.IncomingVoter)
        .CountBy(peer => MachineOf(peer.Store).Settings.Labels["rack"]).Any(static rack => rack.Value > 1);

    private bool HasQuorum(RegionDescriptor region, int linkedMs) => VotersOf(region).Any(
        leader => region.HasQuorum(peer => MachineOf(peer.Store) is { Store: not null } one
            && (!_lastCut.TryGetValue((one, leader), out Instant cut) || cut.PlusMs(linkedMs) < world.Clock.Now)));

    private void NoteRegion(RegionHandle handle)
    {
        RegionDescriptor region = handle.Descriptor;

        // A leader that has come and gone between two looks has raised the term, or committed an entry.
        (ulong term, ulong applied) = _progress.GetValueOrDefault(region.Id);
        _progress[region.Id] = (Math.Max(term, handle.Leader.Term.Value), Math.Max(applied, handle.Applied.Value));
        if (handle.Leader.Peer == handle.Self || _progress[region.Id] != (term, applied)
            || !_lastLed.ContainsKey(region.Id))
        {
            _lastLed[region.Id] = world.Clock.Now;
        }

        if (_regions.TryGetValue(region.Id, out RegionDescriptor? known) && !region.Epoch.IsNewerThan(known.Epoch))
        {
            return;
        }

        RegionDescriptor[] others = [.. Regions.Where(
            other => other.Id != region.Id && (other.Contains(region.Start) || region.Contains(other.Start)))];
        if (others.All(other => other.Epoch.Version < region.Epoch.Version))
        {
            Array.ForEach(others, other => _regions.Remove(other.Id));
            _regions[region.Id] = region;
            world.Count(known is null ? "splits" : others.Length > 0 ? "merges" : "other changes");
        }
    }

    private void Note(TrueFault fault, bool isThere)
    {
        if (isThere)
        {
            _since.TryAdd(fault, world.Clock.Now);
            _lastSeen[fault] = world.Clock.Now;
        }
        else
        {
            _since.Remove(fault);
        }
    }
}
