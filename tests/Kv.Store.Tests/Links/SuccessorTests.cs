using Kv.Base;
using Kv.Store.Changes;

namespace Kv.Store.Tests.Links;

public sealed class SuccessorTests
{
    private static readonly Successor One = new(new PeerId(1), new StoreId(1), Match: 1_000);
    private static readonly Successor Two = new(new PeerId(2), new StoreId(2), Match: 1_000);

    [Fact]
    public void Equals_ShareTheRegions() => Assert.Equal([1UL, 2], Chosen(One, Two with { Match = 990 }));

    [Fact]
    public void VoterWithAFault_IsPassedOver()
    {
        Assert.Equal([2UL], Chosen(One with { IsFull = true }, Two));
        Assert.Equal([2UL], Chosen(One with { IsStuck = true }, Two));
        Assert.Equal([2UL], Chosen(One with { Leaves = true }, Two));
        Assert.Equal([2UL], Chosen(One with { HasDeclined = true }, Two));
        Assert.Equal([2UL], Chosen(One with { IsStuck = true }, Two with { IsFull = true }));
    }

    [Fact]
    public void VoterThatLags_ComesLast()
    {
        Assert.Equal([2UL], Chosen(One with { Match = 900 }, Two with { IsFull = true, IsStuck = true }));
        Assert.Equal([1UL], Chosen(One with { Match = 900 }));
        Assert.Equal(Two, Successors.Choose([One with { Match = 999 }, Two], new RegionId(2), lagMax: 0));
        Assert.Null(Successors.Choose([], new RegionId(2)));
    }

    private static ulong[] Chosen(params Successor[] successors) =>
    [
        .. Enumerable.Range(2, 4)
            .Select(region => Successors.Choose(successors, new RegionId((ulong)region))!.Value.Peer.Value)
            .Distinct().Order(),
    ];
}
