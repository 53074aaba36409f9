using System.Runtime.CompilerServices;
using Kv.Store.Apply;
using Kv.Store.Loop;
using Kv.Store.Peers;

namespace Kv.Store.Tests.Loops;

/// <summary>A new field can push an object out of the prefetched memory, which no result would show.</summary>
public sealed class PrefetchDistanceTests
{
    [Fact]
    public void ObjectsOfAPeer_AfterACollection_LieInThePrefetchedMemory()
    {
        using var group = new StoreGroup(3, regions: 20);
        RaftLoop loop = group[1].Store!.Pumps.OfType<RaftLoop>().Single();
        StorePeer[] peers = [.. group.Regions.Select(region => loop.Parts.Peers.Find(region.Id)!)];
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);

        Assert.Multiple(
            () => AssertCovers(StorePeer.PrefetchedBytesBefore, peers.Select(one => Distance(one.Core, one))),
            () => AssertCovers(StorePeer.PrefetchedBytesAfter, peers.Select(one => Distance(one, one.Writes.Proposed))),
            () => AssertCovers(
                RegionApplier.PrefetchedBytesBefore, peers.Select(one => Distance(one.Handle, one.Applier))));
    }

    /// <summary>Objects of other threads lie between some pairs, so the most frequent distance counts.</summary>
    private static void AssertCovers(int bytes, IEnumerable<long> distances) =>
        Assert.InRange(distances.CountBy(one => one).MaxBy(one => one.Value).Key, 1, bytes);

    private static long Distance(object from, object to) =>
        Unsafe.As<object, nint>(ref to) - Unsafe.As<object, nint>(ref from);
}
