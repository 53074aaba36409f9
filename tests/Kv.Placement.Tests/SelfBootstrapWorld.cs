// Owns founders with real founding and join loops, on a simulated network, clock and disks, in one thread. Placement is
// a model: any store with a cluster accepts a new one.
using Kv.Base;
using Kv.Placement.Founding;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Placement.Tests;

internal sealed class SelfBootstrapWorld
{
    private readonly List<(int Round, Action Deliver)> _network = [];
    private readonly HashSet<(ulong Cluster, ulong Store)> _identities = [];
    private readonly ManualClock _clock = new();
    private readonly DeterministicRandom _random;
    private int _round;
    private ulong _lastId = 100;

    public SelfBootstrapWorld(int founderCount, ulong seed)
    {
        _random = new DeterministicRandom(seed);
        Stores = [.. Enumerable.Range(1, founderCount).Select(number => new Store(this, $"store{number}:7401"))];
    }

    public Store[] Stores { get; }

    /// <summary>The chance of a fault in each round; 0 = none.</summary>
    public double FaultChance { get; set; }

    /// <summary>Each round takes 50 ms.</summary>
    public void Run(int rounds)
    {
        for (int end = _round + rounds; _round < end; _round++)
        {
            Array.ForEach(Stores, store => store.Turn());
            List<(int Round, Action Deliver)> due = _network.FindAll(one => one.Round <= _round);
            _network.RemoveAll(one => one.Round <= _round);
            due.ForEach(one => one.Deliver());
            if (_random.Chance(FaultChance))
            {
                InjectFault(Stores[_random.Next(Stores.Length)]);
            }

            _clock.AdvanceMs(50);
        }
    }

    private void InjectFault(Store store)
    {
        if (_random.Chance(0.3))
        {
            store.CutUntil = _round + _random.Next(200);
        }
        else
        {
            store.Crash(wipes: _random.Chance(0.5));
        }
    }

    private void Send(Store from, Store to, Action deliver)
    {
        if (Math.Max(from.CutUntil, to.CutUntil) <= _round && !_random.Chance(FaultChance))
        {
            _network.Add((_round + _random.Next(_random.Chance(FaultChance) ? 150 : 3), deliver));
        }
    }

    private void OnServing(ulong cluster, ulong id)
    {
        Assert.True(_identities.Add((cluster, id)), "an empty store has got the identity of its predecessor");
        Assert.True(Stores.All(store => store.Cluster == 0 || store.Cluster == cluster), "a second cluster has formed");
    }

    internal sealed class Store(SelfBootstrapWorld world, string address)
        : IFoundingStorage, IFoundingPeer, IJoinPeer, ISelfBootstrapListener
    {
        private FoundingRecord _record = new();
        private JoinResponse? _joined;
        private JoinPump? _join;
        private int _downUntil = world._random.Next(40);

        public string Address => address;

        public FoundingPump? Pump { get; private set; }

        public int CutUntil { get; set; }

        public string Admin { get; set; } = "";

        public string WhyWaiting { get; private set; } = "";

        public bool IsJoining => _join is not null && _joined is null;

        /// <summary>On its disk; 0 = none.</summary>
        public ulong Cluster =>
            _record.Step == FoundingStep.Committed ? _record.Plan.ClusterId : _joined?.ClusterId ?? 0;

        public void OnOpenBootstrap() => Assert.Fail("no founder of this world needs access control");

        public void Crash(bool wipes)
        {
            Pump = null;
            _join = null;
            _downUntil = world._round + world._random.Next(40);
            if (wipes)
            {
                _record = new FoundingRecord();
                _joined = null;
            }
        }

        public void Turn()
        {
            Pump ??= world._round >= _downUntil ? NewPump() : null;
            try
            {
                for (int turns = 0; Pump?.RunOnce() == true | _join?.RunOnce() == true; turns++)
                {
                    Assert.True(turns < 1_000, "a loop never rests");
                }
            }
            catch (FoundingWorld.PowerLost)
            {
                Crash(wipes: world._random.Chance(0.5));
            }
        }

        public void OnWaiting(string why) => WhyWaiting = why;

        public void OnClusterFound(IReadOnlyList<string> seeds) =>
            _join = new JoinPump(new StoreInfo(), 1, seeds, this, world._clock, OnJoined, NullLogger.Instance);

        public FoundingRecord Load() => _record.Clone();

        public void Save(FoundingRecord record)
        {
            Assert.Null(_joined);
            MaybeLosePower();
            if (record.Step == FoundingStep.Committed && _record.Step != FoundingStep.Committed)
            {
                world.OnServing(record.Plan.ClusterId, record.Plan.Recipient + 1);
            }

            Assert.True(Cluster == 0 || record.Step == FoundingStep.Committed, "a store has left its cluster");
            _record = record.Clone();
            MaybeLosePower();
        }

        public void SaveWithBirths(FoundingRecord record) => Save(record);

        public void SaveWithoutBirths(FoundingRecord record) => Save(record);

        public void Init(string address, InitRequest request, Action<FoundingReply<InitResponse>> done) =>
            Call(address, (to, reply) => to.Pump!.Init(request, reply), done);

        public void Inspect(string address, Action<FoundingReply<InspectResponse>> done) =>
            Call(address, (to, reply) => to.Pump!.OnInspect(reply), done);

        public void Prepare(string address, FoundingPlan plan, Action<FoundingReply<PrepareResponse>> done) =>
            Call(address, (to, reply) => to.Pump!.OnPrepare(plan, reply), done);

        public void Commit(string address, CommitRequest request, Action<FoundingReply<CommitResponse>> done) =>
            Call(address, (to, reply) => to.Pump!.OnCommit(request, reply), done);

        public void Outcome(string address, OutcomeRequest request, Action<FoundingReply<OutcomeResponse>> done) =>
            Call(address, (to, reply) => to.Pump!.OnOutcome(request, reply), done);

        public void Join(string address, JoinRequest request, Action<FoundingReply<JoinResponse>> done) =>
            Call(address, (to, reply) => reply(to.Accept()), done);

        private FoundingReply<JoinResponse> Accept() => Cluster == 0
            ? FoundingReply<JoinResponse>.Failed("no cluster")
            : new JoinResponse { ClusterId = Cluster, StoreId = ++world._lastId };

        private void OnJoined(FoundingReply<JoinResponse> reply)
        {
            Assert.Equal(FoundingStep.None, _record.Step);
            world.OnServing(reply.Value!.ClusterId, reply.Value.StoreId);
            _joined = reply.Value;
            Pump!.OnJoined(_joined);
        }

        private void MaybeLosePower()
        {
            if (world.FaultChance > 0 && world._random.Chance(0.1))
            {
                throw new FoundingWorld.PowerLost();
            }
        }

        private FoundingPump NewPump()
        {
            var request = new InitRequest { Admin = Admin, AdminTokenSha256 = Protocol.Access.Tokens.Hash(Admin) };
            request.Founders.Add(world.Stores.Select(store => store.Address));
            var options = new FoundingOptions
            {
                Self = new StoreInfo { PeerAddress = address },
                Instance = ++world._lastId,
                LeaseMs = 800,
                LeaseDriftMs = 100,
                JoinedClusterId = _joined?.ClusterId ?? 0,
                SelfBootstrap = Cluster == 0 ? request : null,
            };
            return new FoundingPump(
                options, this, this, world._clock, world._random.Fork(), _ => { }, NullLogger.Instance, this);
        }

        /// <summary>As on a connection, a message reaches only the process that it was sent to.</summary>
        private void Call<T>(
            string target, Action<Store, Action<FoundingReply<T>>> handle, Action<FoundingReply<T>> done)
            where T : class
        {
            Store to = world.Stores.Single(store => store.Address == target);
            FoundingPump? process = to.Pump;
            world.Send(this, to, () =>
            {
                if (process is null || to.Pump != process)
                {
                    done(FoundingReply<T>.Failed("connection refused"));
                    return;
                }

                handle(to, reply => world.Send(to, this, () => done(reply)));
            });
        }
    }
}
