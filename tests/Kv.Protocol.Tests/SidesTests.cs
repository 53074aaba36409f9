using Kv.Protocol.V1;

namespace Kv.Protocol.Tests;

public sealed class SidesTests
{
    private static readonly Side One = Of("1/23");
    private static readonly Side Two = Of("2/13");

    /// <summary>Each word is a recovery: the kept stores, a slash, and the lost ones.</summary>
    [Theory]
    [InlineData("1/23", "2/13", true)]
    [InlineData("12/345", "3/1245", true)]
    [InlineData("1/23 4/1235", "2/13", true)]
    [InlineData("1/23", "1/23", false)]
    [InlineData("1/23", "1/23 4/1235", false)]
    [InlineData("145/23", "4/1235", false)]
    [InlineData("1/23 45/1236", "1/23 6/12345", true)]
    public void AreOpposed_OnlyIfEachHasLostAStoreThatTheOtherHasKept(string one, string other, bool areOpposed)
    {
        Assert.Equal(areOpposed, Sides.AreOpposed(Of(one), Of(other)));
        Assert.Equal(areOpposed, Sides.AreOpposed(Of(other), Of(one)));
    }

    [Fact]
    public void Chosen_HoldsAgainstALaterRecoveryOfTheOpponent_AlsoIfAnotherStoreMeetsItFirst()
    {
        Side chosen = Sides.Chosen(Sides.WithOpponent(One, Two, "b"));
        Side unaware = Sides.WithOpponent(One, Of("2/13 2/134"), "c");

        Assert.NotNull(Sides.FindUndecided(unaware));
        Assert.Null(Sides.FindUndecided(Sides.Merge(chosen, unaware)));
        Assert.Equal(Sides.Merge(chosen, unaware), Sides.Merge(unaware, Sides.Merge(unaware, chosen)));
    }

    [Fact]
    public void Chosen_DoesNotHoldAgainstAThirdSide()
    {
        Side chosen = Sides.Chosen(Sides.WithOpponent(One, Two, "b"));

        Assert.Equal("c", Sides.FindUndecided(Sides.WithOpponent(chosen, Of("3/12"), "c"))?.ClientAddress);
    }

    [Theory]
    [InlineData("2/13", "3/12")]
    [InlineData("3/12", "2/13")]
    public void Side_WithTwoOpponents_FindsTheChosenOne(string chosen, string other)
    {
        Side own = Sides.WithOpponent(Of("1/23"), Of(other), "other");

        own = Sides.WithOpponent(own, Sides.Chosen(Sides.WithOpponent(Of(chosen), own, "own")), "chosen");

        Assert.Equal("chosen", Sides.FindUndecided(own)?.ClientAddress);
    }

    [Fact]
    public void ChosenToo_EndsWithAnotherChoice_UntilTheSidesMeetAgain()
    {
        Side other = Sides.Chosen(Sides.WithOpponent(Two, One, "a"));
        Side both = Sides.WithOpponent(Sides.Chosen(Sides.WithOpponent(One, Two, "b")), other, "b");
        Side again = Sides.Merge(both, Sides.Chosen(both));

        Assert.NotNull(Sides.FindChosenToo(both));
        Assert.Null(Sides.FindUndecided(both));
        Assert.Null(Sides.FindChosenToo(again));
        Assert.Equal(again, Sides.Chosen(again));
        Assert.NotNull(Sides.FindChosenToo(Sides.WithOpponent(again, other, "b")));
    }

    private static Side Of(string recoveries) => recoveries.Split(' ').Select(static word => word.Split('/'))
        .Aggregate(new Side(), static (side, parts) => Sides.WithRecovery(side, Ids(parts[0]), Ids(parts[1])));

    private static IEnumerable<ulong> Ids(string digits) => digits.Select(static digit => (ulong)(digit - '0'));
}
