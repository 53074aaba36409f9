// Owns one history for the oracle of the health checks: regions split, merge and move all the time, while stores fail
// and return, and an operator checks the cluster again and again.
using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Simulation.Operators;

namespace Kv.Simulation.Health;

internal sealed class HealthHistory
{
    private const int StartMs = 8_000;
    private const int LengthMs = 22_000;
    private const int LookMs = 25;
    private const int RegionsMax = 8;
    private const string Racks = "abcabc";

    private readonly Machine[] _machines;
    private readonly TrueState _truth;

    public HealthHistory(ulong seed, TextWriter? storeLog = null)
    {
        World = new OperatorWorld(seed, storeLog);
        _machines = World.Machines[..World.Random.Next(3, 7)];
        _truth = new TrueState(World, _machines);
    }

    public OperatorWorld World { get; }

    public void Run(bool confirms = true)
    {
        Start(repairs: World.Random.Chance(0.5));
        _truth.Look();
        World.Every(LookMs, "truth", _truth.Look);
        World.Every(World.Random.Next(100, 600), "change", ChangeARegion);
        for (int count = World.Random.Next(3); count > 0; count--)
        {
            World.Events.After(World.Random.Next(8_000) * 1_000_000L, "fault", Fail);
        }

        var oracle = new CheckOracle(World, _machines, _truth) { Confirms = confirms };
        Instant end = World.Clock.Now.PlusMs(LengthMs);
        while (World.Clock.Now < end && World.Problems.Count == 0)
        {
            oracle.CheckCluster();
            oracle.CheckRules();
        }
    }

    /// <summary>Without repairs, a missing voter or a shared rack lasts.</summary>
    private void Start(bool repairs)
    {
        string[] founders = [.. _machines.Select(static machine => machine.PeerAddress)];
        foreach ((Machine machine, char rack) in _machines.Zip(Racks))
        {
            machine.Configure(machine.Defaults with
            {
                Founders = founders[..3],
                Join = Array.IndexOf(_machines, machine) < 3 ? [] : founders[..3],
                Labels = new Dictionary<string, string> { ["rack"] = $"{rack}" },
                Placement = machine.Defaults.Placement with { PeerMovesOpenMax = repairs ? 8 : 0, RegionBytesMin = 0 },
            });
            machine.ChecksReadiness = true;
            machine.Start();
        }

        World.Pass(StartMs);
        if (!World.PassUntil(
            () => _machines.All(one => one is { Store: not null, Server.WhyNotReady: null }), LengthMs))
        {
            World.Problem("the cluster does not start");
        }
    }

    private void Fail()
    {
        Machine machine = World.Draw(_machines)!;
        bool isCut = World.Random.Chance(0.4);
        World.Note($"{(isCut ? "cut off" : "kill")} {machine}");
        machine.Side = isCut ? 1 : machine.Side;
        if (!isCut)
        {
            machine.Stop();
        }

        World.Events.After(World.Random.Next(20_000) * 1_000_000L, "repair", () =>
        {
            World.Note($"bring back {machine}");
            machine.Side = 0;
            machine.Start();
        });
    }

    private void ChangeARegion()
    {
        RegionDescriptor[] regions =
            [.. _truth.Regions.Where(static one => !one.IsSystem).OrderBy(one => one.Id.Value)];
        RegionDescriptor region = World.Draw(regions)!;
        PeerDescriptor peer = region.Peers[World.Random.Next(region.Peers.Count)];
        PeerChange remove = new() { Kind = PeerChangeKind.Remove, StoreId = peer.Store.Value };
        PeerChange add =
            new() { Kind = PeerChangeKind.AddVoter, StoreId = World.Draw(_machines)!.Directory.Owner!.Id.Value };
        byte[] key = KeySpace.ToInternal([(byte)World.Random.Next(256)]);
        Action<PlacementDriver> change = World.Random.Next(100) switch
        {
            < 35 when regions.Length < RegionsMax => one => one.SplitRegion(default, [key], 0, false, Ignore),
            < 55 => one => one.MergeRegions(region.Id, default, dryRun: false, Ignore),
            < 80 => one => one.ChangePeers(region.Id, [add, remove], dryRun: false, Ignore),
            < 99 => one => one.TransferLeader(region.Id, peer.Store, dryRun: false, Ignore),
            _ => one => one.ChangePeers(region.Id, [remove], dryRun: false, Ignore),
        };

        // The store that runs placement acts.
        foreach (Machine machine in _machines.Where(static machine => machine.Store is not null))
        {
            change(machine.Server!.Serving!.Placement);
        }
    }

    /// <summary>A change may be rejected. The true state shows those that happen.</summary>
    private static void Ignore<T>(T result) => _ = result;
}
