using Kv.Base;
using Kv.Engine.Log;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Store.Meta;

namespace Kv.Store.Tests.Snapshots;

/// <summary>
/// Many snapshots at once through a bad network, while both ends lose their power in the middle of a turn. The seed is
/// in every message.
/// </summary>
public sealed class SnapshotRandomTests
{
    [Fact]
    [Sweep]
    public void BadNetworkAndPowerCuts_EveryPeerIsMadeAndNobodyElseIsTouched()
    {
        int finishedAtStart = 0;
        for (ulong seed = 1; seed <= 150; seed++)
        {
            using var world = new World(seed);
            world.Run();
            finishedAtStart += world.FinishedAtStart;
        }

        Assert.True(finishedAtStart >= 10, $"only {finishedAtStart} installs were cut short: this proves little");
    }

    [Theory]
    [InlineData(151)]
    [InlineData(152)]
    [InlineData(153)]
    public void OneSeed_EveryPeerIsMadeAndNobodyElseIsTouched(ulong seed)
    {
        using var world = new World(seed);
        Assert.Null(Record.Exception(world.Run));
    }

    /// <summary>Stores 1 and 2 lead three regions each and bring all six to store 3.</summary>
    private sealed class World : IDisposable
    {
        private const int Regions = 6;

        private readonly ulong _seed;
        private readonly DeterministicRandom _random;
        private readonly SnapshotRig _rig;
        private readonly List<RegionDescriptor> _regions = [];
        private readonly RegionDescriptor _neighbour;
        private readonly ulong _neighbourHash;

        public World(ulong seed)
        {
            _seed = seed;
            _random = new DeterministicRandom(seed);
            _rig = new SnapshotRig(stores: 3, options => options with
            {
                SnapshotReceivesMax = 1 + _random.Next(3),
                SnapshotWindowBytes = 1_000 * (1 + _random.Next(10)),
                SnapshotGiveUpMs = 8_000,
            });
            for (int i = 0; i < Regions; i++)
            {
                RegionDescriptor region = _rig.Region((ulong)i + 2, $"{i}", $"{i + 1}");
                _regions.Add(region);
                LeaderOf(region).Add(region, index: 900, keys: _random.Next(300));
                if (_random.Next(2) == 0)
                {
                    _rig[3].Add(region, index: 300, keys: _random.Next(100), seed: 3);
                }
            }

            _neighbour = _rig.Region(20, "x", "y");
            _rig[3].Add(_neighbour, index: 10, keys: 20);
            _neighbourHash = _rig[3].Hash(_neighbour);
            _rig.Network = Spoil;
            _rig[1].Restarted = () => SendAllOf(_rig[1]);
            _rig[2].Restarted = () => SendAllOf(_rig[2]);
        }

        public int FinishedAtStart => _rig[3].FinishedAtStart;

        public void Run()
        {
            SendAllOf(_rig[1]);
            SendAllOf(_rig[2]);
            for (int step = 0; !IsDone(); step++)
            {
                Assert.True(step < 20_000, $"seed {_seed}: it does not come to an end");
                if (step < 2_000 && _random.Next(40) == 0)
                {
                    SnapshotStore victim = _rig[(ulong)_random.Next(3) + 1];
                    victim.Files.PowerCutAtMutation = victim.Files.MutationCount + _random.Next(30);
                }

                _rig.Pass(20);
                SendFailedAgain(_rig[1]);
                SendFailedAgain(_rig[2]);
            }

            Assert.True(_neighbourHash == _rig[3].Hash(_neighbour), $"seed {_seed}: the neighbour was touched");
            foreach (RegionDescriptor region in _regions)
            {
                LogGroupState log = _rig[3].Log.Find(region.Id.Value)!.Value;
                Assert.True(log.TruncatedIndex == 900 && log.LastIndex == 900, $"seed {_seed}: {region}");
            }
        }

        public void Dispose() => _rig.Dispose();

        private SnapshotStore LeaderOf(RegionDescriptor region) => _rig[(region.Id.Value % 2) + 1];

        private bool IsDone() => _regions.TrueForAll(region =>
            _rig[3].Record(region) is { Life: PeerLife.Live }
            && _rig[3].Hash(region) == LeaderOf(region).Hash(region));

        private void SendAllOf(SnapshotStore leader)
        {
            foreach (RegionDescriptor region in _regions.Where(region => LeaderOf(region) == leader))
            {
                leader.Send(leader.Find(region), to: 3);
            }
        }

        /// <summary>As the core does when it hears of it.</summary>
        private void SendFailedAgain(SnapshotStore leader)
        {
            foreach ((ulong id, _, _, bool ok) in leader.Sent)
            {
                if (!ok)
                {
                    leader.Send(leader.Find(_regions.Single(region => region.Id.Value == id)), to: 3);
                }
            }

            leader.Sent.Clear();
        }

        private IEnumerable<StoreEnvelope> Spoil(SnapshotRig.Letter letter) => _random.Next(20) switch
        {
            0 => [],
            1 => [letter.Envelope, letter.Envelope.Clone()],
            _ => [letter.Envelope],
        };
    }
}
