// Owns the last phase of a healed cluster in which two stores fail for good, and take the quorum of some regions with
// them. Callers keep retrying transactions over lost and healthy regions, whose healthy keys must stay available.
using Google.Protobuf;
using Kv.Base;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;

namespace Kv.Simulation.Lines;

public sealed class OutageRun(
    Func<LineClient> newClient, RaftChecker raft, DeterministicRandom random, Action<long> runFor,
    Action<string> problem)
{
    private const int StepMs = 250;

    /// <summary>Healthy regions that the failed stores have led need an election.</summary>
    private const int ElectedMs = 6_000;
    private const int BlockedMsMax = 2_000;

    private readonly List<Caller> _callers = [];
    private byte[] _lost = [];
    private byte[] _healthy = [];

    /// <summary>False = no two stores take some user regions with them, and leave others.</summary>
    public bool TryRun(IReadOnlyList<SimStore> stores)
    {
        if (ChooseVictims(stores) is not { } victims)
        {
            return false;
        }

        (ClientPump busy, ClientPump idle, ClientPump reader) = (newClient().Pump, newClient().Pump, newClient().Pump);
        idle.Submit(new CommitOperation([PutOf(_lost[0], 0), PutOf(_healthy[0], 0)]));
        AddCallers(busy, count: 5, isEarly: true);
        Load(1_000, reader: null);
        _callers.ForEach(static caller => caller.Commit());
        runFor(random.Next(4));
        if (_healthy.Any(first => CountLost(first, victims) > 1) || _lost.Any(first => CountLost(first, victims) != 2))
        {
            return false;
        }

        Array.ForEach(victims, Fail);
        Load(ElectedMs, reader: null);

        // The reader finds the new leaders.
        _callers.ForEach(caller => reader.Submit(new GetOperation(caller.HealthyKey.Span)));
        AddCallers(busy, count: 2, isEarly: false);
        Load(4_000, reader: null);
        AddCallers(idle, count: 2, isEarly: false);
        AddCallers(newClient().Pump, count: 2, isEarly: false);
        Load(12_000, reader);
        return true;
    }

    private static Mutation PutOf(byte first, int number) =>
        new() { Key = ByteString.CopyFrom([first, .. "outage"u8, (byte)number]) };

    /// <summary>A region whose peers are moving is neither lost nor healthy.</summary>
    private static int CountLost(RegionDescriptor region, SimStore[] victims) =>
        region.Peers.Select(static peer => peer.Role).SequenceEqual([PeerRole.Voter, PeerRole.Voter, PeerRole.Voter])
            ? victims.Count(victim => region.PeerOn(victim.Id) is not null)
            : int.MaxValue;

    private int CountLost(byte first, SimStore[] victims) =>
        CountLost(raft.Regions.First(one => one.Contains(KeySpace.ToInternal(PutOf(first, 0).Key.Span))), victims);

    private SimStore[]? ChooseVictims(IReadOnlyList<SimStore> stores)
    {
        byte[] firsts = [.. Enumerable.Range(0, 32).Select(static place => (byte)((8 * place) + 3))];
        for (int i = 0; i < 20; i++)
        {
            SimStore[] victims = [.. stores.OrderBy(_ => random.NextUInt64()).Take(2)];
            _lost = Array.FindAll(firsts, first => CountLost(first, victims) == 2);
            _healthy = Array.FindAll(firsts, first => CountLost(first, victims) < 2);
            bool hasPlacement = CountLost(raft.Regions.First(static region => region.IsSystem), victims) < 2;
            if (_lost.Length > 0 && _healthy.Length > 0 && hasPlacement)
            {
                return victims;
            }
        }

        return null;
    }

    private void Fail(SimStore victim)
    {
        if (random.Chance(0.7))
        {
            victim.Pause(losesMail: true);
        }
        else
        {
            victim.End(LifeEnd.ProcessKill);
        }
    }

    private void AddCallers(ClientPump client, int count, bool isEarly)
    {
        for (int i = 0; i < count; i++)
        {
            int number = 1 + (2 * _callers.Count);
            Mutation lost = PutOf(_lost[random.Next(_lost.Length)], number);
            Mutation healthy = PutOf(_healthy[random.Next(_healthy.Length)], number);
            Mutation third = PutOf(_healthy[random.Next(_healthy.Length)], number + 1);
            if (random.Chance(0.3))
            {
                (third.Kind, third.EndKey) = (MutationKind.CheckRange, ByteString.CopyFrom([.. third.Key.Span, 0]));
            }

            Mutation[] mutations = random.Chance(0.5) ? [lost, healthy] : [lost, healthy, third];
            bool isDecidedInLostRegion = mutations.Max(static one => one.Key[0]) == lost.Key[0];
            _callers.Add(new Caller(client, mutations, timeoutMs: random.Chance(0.5) ? 10_000 : 400)
            {
                HealthyKey = healthy.Key,
                MayBlock = isEarly && isDecidedInLostRegion,
            });
        }
    }

    private void Load(long ms, ClientPump? reader)
    {
        for (int i = 0; i < ms / StepMs; i++)
        {
            foreach (Caller caller in _callers)
            {
                caller.Commit();
                if (reader is not null && caller.Read is null or { IsCompleted: true })
                {
                    Check(caller);
                    reader.Submit(caller.Read = new GetOperation(caller.HealthyKey.Span) { TimeoutMs = BlockedMsMax });
                }
            }

            runFor(StepMs);
        }
    }

    private void Check(Caller caller)
    {
        if (caller.Read?.Error is not { Message: var error })
        {
            return;
        }

        bool namesRegion = _lost.Select(static first => KeySpace.ToInternal(PutOf(first, 0).Key.Span))
            .SelectMany(key => raft.Regions.Where(region => region.Contains(key)))
            .Any(region => error.Contains($"waits for region {region.Id} ", StringComparison.Ordinal));
        if (!caller.MayBlock)
        {
            problem($"a key of a healthy region is unavailable: {error}");
        }
        else if (!namesRegion)
        {
            problem($"an error does not name the lost region: {error}");
        }
    }

    private sealed class Caller(ClientPump client, Mutation[] mutations, int timeoutMs)
    {
        private CommitOperation? _commit;

        public required ByteString HealthyKey { get; init; }

        /// <summary>The exception of the Outage law: its decision may have reached the lost region.</summary>
        public required bool MayBlock { get; init; }

        public GetOperation? Read { get; set; }

        public void Commit()
        {
            if (_commit is null or { IsCompleted: true })
            {
                client.Submit(_commit = new CommitOperation(mutations) { TimeoutMs = timeoutMs });
            }
        }
    }
}
