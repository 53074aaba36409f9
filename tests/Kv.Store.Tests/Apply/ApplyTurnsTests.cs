using Kv.Base;
using Kv.Protocol;
using Kv.Raft;
using Kv.Store.Apply;
using Kv.Store.Meta;
using Kv.Store.Regions;

namespace Kv.Store.Tests.Apply;

public sealed class ApplyTurnsTests
{
    private const int Large = 64 * 1024;

    private readonly ApplyTurns _turns = new();
    private readonly RegionApplier[] _regions = [NewRegion(2), NewRegion(3), NewRegion(4)];
    private ulong _index;

    [Fact]
    public void Put_BehindAnotherRegionsBacklog_IsAppliedInTheNextTurn_Alone()
    {
        Turn([.. Enumerable.Range(0, 10).Select(_ => Entries(region: 0, count: 10, Large))]);
        CommittedEntries put = Entries(region: 1, count: 1, bytes: 100);

        Assert.Same(put, Assert.Single(Turn([put])));
    }

    [Fact]
    public void WithoutABacklog_WorkPassesAsItCame()
    {
        List<ApplyWork> works = [Entries(0, 2, Large), Entries(1, 1, 100), new ApplyPing(1)];

        Assert.Equal(works, Turn([.. works]));
    }

    [Fact]
    public void AnyArrivals_KeepEachRegionsOrder_AndPassNoBarrier()
    {
        var random = new DeterministicRandom(1);
        List<(RegionApplier? Region, ulong Number)> done = [];
        while (_index < 5_000 || _turns.Count > 0)
        {
            int count = _index < 5_000 ? random.Next(4) : 0;
            done.AddRange(Turn([.. Enumerable.Range(0, count).Select(_ => Draw(random))]).SelectMany(NumbersOf));
        }

        ulong[] numbers = [.. done.Select(static one => one.Number)];
        Assert.Equal(Enumerable.Range(1, (int)_index).Select(static number => (ulong)number), numbers.Order());
        Assert.NotEqual(numbers.Order(), numbers);
        Assert.All(
            done.GroupBy(static one => one.Region, static one => one.Number),
            static ofRegion => Assert.Equal(ofRegion.Order(), ofRegion));
        for (int i = 0; i < done.Count; i++)
        {
            Assert.True(done[i].Region is not null || numbers[..(i + 1)].Max() == (ulong)i + 1, $"barrier at {i}");
        }
    }

    private static IEnumerable<(RegionApplier?, ulong)> NumbersOf(ApplyWork work) => work is CommittedEntries entries
        ? entries.Entries.Select(entry => ((RegionApplier?)entries.Applier, entry.Index.Value))
        : [(null, ((ApplyPing)work).Number)];

    private static RegionApplier NewRegion(ulong id)
    {
        var region = new RegionDescriptor(
            new RegionId(id), [2, (byte)id], [2, (byte)(id + 1)], Epoch.First,
            [new PeerDescriptor(new PeerId(10 * id), new StoreId(1), default)]);
        return new RegionApplier(
            new RegionHandle(region, region.Peers[0]),
            new PeerRecord(region, PeerLife.Live, LogIndex.Zero, Term.Zero),
            new AppliedState(LogIndex.Zero, Term.Zero, 0, 0, 0), 1 << 20, 600_000);
    }

    private ApplyWork Draw(DeterministicRandom random) => random.Chance(0.03)
        ? new ApplyPing(++_index, Then: static () => { })
        : Entries(random.Next(3), 1 + random.Next(6), random.Chance(0.5) ? Large : 100);

    private CommittedEntries Entries(int region, int count, int bytes)
    {
        byte[] data = new byte[bytes];
        Entry[] entries =
        [
            .. Enumerable.Range(0, count)
                .Select(_ => new Entry(new LogIndex(++_index), new Term(1), EntryKind.Normal, data, 0)),
        ];
        return new CommittedEntries(_regions[region], entries, []);
    }

    private List<ApplyWork> Turn(List<ApplyWork> arrived)
    {
        _turns.Exchange(arrived);
        return arrived;
    }
}
