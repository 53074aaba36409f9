using Kv.Base;
using Kv.Placement.Balance;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>Peers and leaders where the rules want them, decided by the driver and done by stores.</summary>
public class LabelTests
{
    [Theory]
    [InlineData("a b c", 0)]
    [InlineData("a a b b c c", 0)]
    [InlineData("a a a b c", 0)]
    [InlineData("a a b b", 1)]
    [InlineData("a a a", 3)]
    [InlineData("a a - - -", 0)]
    public void NoRegionHasTwoPeersInOneRack_WhereThatCanBeAvoided(string racks, int pairsLeft)
    {
        const ulong Seed = 20261218;
        var random = new DeterministicRandom(Seed);
        string[] rackOf = racks.Split(' ');
        var world = new ObedientWorld(rackOf.Length);
        for (int i = 0; i < 30; i++)
        {
            world.Add([
                .. Enumerable.Range(1, rackOf.Length).OrderBy(_ => random.NextUInt64()).Take(3)
                    .Select(static id => (ulong)id),
            ]);
        }

        world.Start();
        for (int i = 0; i < rackOf.Length; i++)
        {
            Label(world, (ulong)i + 1, "rack", rackOf[i] == "-" ? $"own{i}" : rackOf[i]);
        }

        world.Run(60);
        Assert.All(world.Regions, region => Assert.Equal(3, region.Region.Peers.Count));
        Assert.All(world.Regions, region => Assert.Equal(pairsLeft, Pairs(
            [.. region.Region.Peers.Select(peer => rackOf[peer.StoreId - 1]).Where(static rack => rack != "-")])));
        Assert.Empty(world.World.Operators());
        RulesCheck check = world.Ask<GetRulesResponse>(
            static (driver, done) => driver.Ask(new GetRulesRequest { Check = true }, done)).Value!.Check;
        Assert.Equal(pairsLeft > 0 ? 30u : 0u, check.SharedPlace);
        Assert.Equal(check.SharedPlace, check.Unavoidable);
        Assert.Equal(pairsLeft > 0, check.Warnings.Any(static warning => !IsOfGap(warning)));
    }

    /// <summary>
    /// The new peer stands beside the one that it replaces: that is neither in order yet nor unavoidable.
    /// </summary>
    [Fact]
    public void RulesAreChecked_WhilePeersAreOnTheirWay_WithoutThose()
    {
        var world = new ObedientWorld(4);
        world.Add(1, 2, 3);
        world[4].TakesSnapshots = false;
        world.Start();
        foreach ((ulong store, string rack) in (ReadOnlySpan<(ulong, string)>)[(1, "a"), (2, "a"), (3, "b"), (4, "c")])
        {
            Label(world, store, "rack", rack);
        }

        world.Run(3);
        Assert.Equal(4, world.Region(10).Region.Peers.Count);
        RulesCheck check = world.Ask<GetRulesResponse>(
            static (driver, done) => driver.Ask(new GetRulesRequest { Check = true }, done)).Value!.Check;
        Assert.Equal((1u, 0u), (check.SharedPlace, check.Unavoidable));
    }

    [Theory]
    [InlineData(new ulong[] { 1, 2, 3, 4 }, false)]
    [InlineData(new ulong[] { 1, 2, 3 }, true)]
    public void SharedRack_IsFound_WhateverElseTheRegionNeeds(ulong[] voters, bool drains)
    {
        var world = new ObedientWorld(5, new PlacementOptions { PeerMovesOpenMax = 0 });
        world.Add(voters);
        world.Start();
        foreach ((int index, char rack) in "aabcd".Index())
        {
            Label(world, (ulong)index + 1, "rack", $"{rack}");
        }

        if (drains)
        {
            world.Ask<DrainStoreResponse>(
                static (driver, done) => driver.Ask(new DrainStoreRequest { StoreId = 3 }, done));
        }

        world.Run(3);

        RulesCheck check = world.Ask<GetRulesResponse>(
            static (driver, done) => driver.Ask(new GetRulesRequest { Check = true }, done)).Value!.Check;
        Assert.Equal((1u, 0u), (check.SharedPlace, check.Unavoidable));
    }

    [Fact]
    public void Balancing_MovesNoPeerOfARegion_WhileOneOfItsStoresIsDead()
    {
        var world = new ObedientWorld(3);
        Enumerable.Range(0, 12).ToList().ForEach(_ => world.Add(1, 2, 3));
        world.Start().Run(10);
        world.Kill(3);
        world.Run(10);

        world.Join("new", attempt: 1);
        world.Run(60);

        Assert.Equal((12, 12), (world.PeersOn(1), world.PeersOn(2)));
    }

    [Fact]
    public void RulesAreChecked_AlsoForARegionWithoutALeader()
    {
        var world = new ObedientWorld(3);
        world.Add(1, 2, 3).LeaderPeerId = 0;
        world.Start();
        Assert.Null(Set(world, new Rules { Required = { ["disk"] = "fast" } }).Refusal);

        RulesCheck check = world.Ask<GetRulesResponse>(
            static (driver, done) => driver.Ask(new GetRulesRequest { Check = true }, done)).Value!.Check;

        Assert.Equal(1u, check.Misplaced);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Check_WarnsOfKeysWhoseRegionIsUnknown(bool hasGap)
    {
        var world = new ObedientWorld(3);
        world.Add(1, 2, 3);
        (hasGap ? world : world.Cover()).Start();

        RulesCheck check = world.Ask<GetRulesResponse>(
            static (driver, done) => driver.Ask(new GetRulesRequest { Check = true }, done)).Value!.Check;

        Assert.Equal(hasGap, check.Warnings.Any(IsOfGap));
    }

    /// <summary>Its learner shares a rack with a voter anyway, wherever the voters are.</summary>
    [Fact]
    public void RegionHasALearner_ItsVotersAreStillSpread()
    {
        string[] racks = ["a", "a", "b", "b", "c"];
        var world = new ObedientWorld(racks.Length);
        world.Add(1, 2, 5);
        world.Region(10).Region.Peers.Add(new Peer { Id = 10_103, StoreId = 3, Role = PeerRole.Learner });
        world.Start();
        for (int i = racks.Length - 1; i >= 0; i--)
        {
            Label(world, (ulong)i + 1, "rack", racks[i]);
        }

        world.Run(20);
        Assert.Equal(["a", "b", "c"], world.Region(10).Region.Peers.Where(static peer => peer.Role == PeerRole.Voter)
            .Select(peer => racks[peer.StoreId - 1]).Order());
    }

    /// <summary>
    /// One zone has fewer stores than the others, so each of them holds more: that is as even as it can be.
    /// </summary>
    [Fact]
    public void NewStore_GetsPeersOfItsZone_ThoughTheMeanIsAboveThem()
    {
        const int Regions = 40;
        string[] zones = ["a", "a", "b", "b", "b", "b", "c", "c", "c", "c", "b"];
        var world = new ObedientWorld(zones.Length);
        for (int i = 0; i < Regions; i++)
        {
            world.Add(1 + ((ulong)i % 2), 3 + ((ulong)i % 4), 7 + ((ulong)i % 4));
        }

        world.Start();
        for (int i = 0; i < zones.Length; i++)
        {
            Label(world, (ulong)i + 1, "zone", zones[i]);
        }

        world.Run(90);
        Assert.Equal(Regions / 5, world.PeersOn(11));
        Assert.All(world.Regions, region => Assert.Equal(
            3, region.Region.Peers.Select(peer => zones[peer.StoreId - 1]).Distinct().Count()));
    }

    [Fact]
    public void RequiredLabel_DrawsPeersAway_AndPreferredOneLeaders()
    {
        var world = new ObedientWorld(5);
        for (int i = 0; i < 10; i++)
        {
            world.Add(1, 2, 3);
        }

        world.Start();
        foreach (ulong store in (ulong[])[3, 4, 5])
        {
            Label(world, store, "disk", "ssd");
        }

        Label(world, 4, "zone", "near");
        var rules = new Rules { Required = { ["disk"] = "ssd" }, LeadersPrefer = { ["zone"] = "near" } };
        Assert.Null(Set(world, rules).Refusal);
        world.Run(60);
        Assert.Equal([0, 0, 10, 10, 10], Enumerable.Range(1, 5).Select(id => world.PeersOn((ulong)id)));
        Assert.Equal(10, world.LedBy(4));
    }

    [Theory]
    [InlineData("a", "a", 1)]
    [InlineData("a", "b", 0)]
    [InlineData("a/r", "a/r", 2)]
    [InlineData("a/r", "a/s", 1)]
    [InlineData("a/r", "b/r", 0)]
    [InlineData("-/r", "-/r", 2)]
    [InlineData("-/r", "a/r", 0)]
    [InlineData("a/-", "a/r", 1)]
    [InlineData("-/-", "-/-", 0)]
    public void Nearness_IsTheLastPlaceShared(string one, string other, int expected)
    {
        Assert.Equal(expected, View(1, one).Nearness(View(2, other)));
        Assert.Equal(expected, View(2, other).Nearness(View(1, one)));

        static StoreView View(ulong id, string places) => new(new StoreId(id), Up: true, Stopping: false)
        {
            Location = [.. places.Split('/').Select(static place => place == "-" ? null : place)],
        };
    }

    [Fact]
    public void RulesThatMakeNoSense_AreRefusedByName_AndChangeNothing()
    {
        ObedientWorld world = new ObedientWorld(3).Start();
        Assert.Contains("twice", Set(world, new Rules { SpreadBy = { "rack", "rack" } }).Refusal,
            StringComparison.Ordinal);
        Assert.Contains("6 labels", Set(world, new Rules { SpreadBy = { "1", "2", "3", "4", "5", "6", "7" } }).Refusal,
            StringComparison.Ordinal);
        Assert.NotNull(Set(world, new Rules { Required = { ["disk"] = "" } }).Refusal);
        GetRulesResponse rules = world.Ask<GetRulesResponse>(
            static (driver, done) => driver.Ask(new GetRulesRequest(), done)).Value!;
        Assert.Equal(["zone", "rack", "host"], rules.Rules.SpreadBy);
        Assert.Null(rules.Check);
    }

    private static int Pairs(string[] racks) =>
        racks.GroupBy(static rack => rack).Sum(static same => same.Count() * (same.Count() - 1) / 2);

    private static Answer<SetRulesResponse> Set(ObedientWorld world, Rules rules) => world.Ask<SetRulesResponse>(
        (driver, done) => driver.Ask(new SetRulesRequest { Rules = rules }, done));

    private static void Label(ObedientWorld world, ulong store, string name, string value)
    {
        var request = new ChangeStoreRequest { StoreId = store, Labels = { [name] = value } };
        Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(request, done)).Refusal);
    }

    private static bool IsOfGap(string warning) => warning.Contains("not checked", StringComparison.Ordinal);
}
