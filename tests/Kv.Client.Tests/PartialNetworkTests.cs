using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>The client cannot reach one store, and the other stores can.</summary>
public sealed class PartialNetworkTests
{
    [Fact]
    public void LeaderIsUnreachable_AnotherStoreIsAskedToForward_WithTheSameIdentity()
    {
        var rig = new Rig();
        WriteOperation put = rig.Put("a");
        Request direct = rig.Expect(storeId: 1);

        rig.Disconnect(1);

        (string address, Request forwarded) = rig.ExpectAnySoon();
        Assert.Null(direct.Unreachable);
        Assert.Equal(1UL, forwarded.Unreachable.StoreId);
        Assert.True(direct.Write.Identity.IsOnlyAttempt);
        Assert.Equal(new WriteIdentity(direct.Write.Identity) { IsOnlyAttempt = false }, forwarded.Write.Identity);
        rig.ReplyWrite(RegionErrorTests.StoreOf(address), forwarded, revision: 9);
        Assert.Equal(9UL, put.Revision);
    }

    [Fact]
    public void LeaderIsFoundSilent_ARetryThatWaitsThereGoesElsewhereAtOnce()
    {
        var rig = new Rig();
        rig.Put("a");
        rig.Expect(storeId: 1);
        rig.AdvanceMs(100);
        rig.Get("b");
        rig.ReplyGet(1, rig.Expect(storeId: 1), "the last response");
        rig.Get("b");
        rig.Expect(storeId: 1);

        rig.AnswersRoutes = false;
        rig.AdvanceMs(1_410);
        (string address, PipelineRequest message) =
            rig.SentMessages.Last(static sent => sent.Message.Requests.Any(static one => one.Write is not null));
        if (address != Messages.Address(1))
        {
            rig.ReplyError(
                RegionErrorTests.StoreOf(address),
                message.Requests.Single(static one => one.Write is not null),
                new RegionError { NotLeader = new NotLeader { LeaderStore = Messages.Store(1) } });
        }

        rig.AdvanceMs(150);

        Assert.Contains(
            rig.SentMessages.SelectMany(static sent => sent.Message.Requests),
            static request => request is { Write: not null, Unreachable.StoreId: 1 });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OnlyStoreThatAnswersKnowsNoRoute_AStoreThatFailedEarlierIsAskedAgain(bool sendsOwnRoutes)
    {
        var rig = new Rig(new KvClientOptions { Seeds = [Messages.Address(1), Messages.Address(2)] })
        {
            AnswersRoutes = false,
        };
        rig.Get("a");
        int askedCount = 0;
        for (int i = 0; i < 40 && askedCount < 2; i++)
        {
            (string address, Request lookup) = rig.ExpectAnySoon();
            if (address == Messages.Address(2))
            {
                askedCount++;
                rig.Refuse(address, lookup);
            }
            else if (sendsOwnRoutes && lookup.Routes.FromStore)
            {
                rig.Reply(1, new Response { Id = lookup.Id, Routes = new RoutesResponse { FromStore = true } });
            }
            else
            {
                rig.ReplyError(1, lookup, new RegionError { NotPlacementLeader = new NotPlacementLeader() });
            }
        }

        Assert.Equal(2, askedCount);
    }

    [Fact]
    public void SeedHasMissedALookup_TheNextLookupAsksAnotherStoreFirst()
    {
        var rig = new Rig(new KvClientOptions { Seeds = [Messages.Address(1), Messages.Address(2)] })
        {
            AnswersRoutes = false,
        };
        rig.Get("a");
        rig.Expect(storeId: 1);
        var routes = new RoutesResponse
        {
            FromStore = true,
            Stores = { Messages.Store(2) },
            Routes = { Messages.Route(10, "", "m", leader: 2) },
        };
        rig.Reply(2, new Response { Id = rig.ExpectSoon(storeId: 2).Id, Routes = routes });
        rig.ReplyGet(2, rig.Expect(storeId: 2), "value");

        rig.Get("z");

        Assert.NotNull(rig.Expect(storeId: 2).Routes);
    }

    [Fact]
    public void LookupGetsNoResponse_TheTimeoutNamesTheStore()
    {
        var rig = new Rig { AnswersRoutes = false };
        GetOperation get = rig.Submit(new GetOperation(Messages.Bytes("a")) { TimeoutMs = 700 });
        rig.Reply(1, new Response { Id = rig.Expect(storeId: 1).Id, Routes = new RoutesResponse() });

        rig.AdvanceMs(800);

        Assert.EndsWith(
            $"routes at {Messages.Address(1)}: no response in time", get.Error!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void TimeoutEndsTheFirstAttempt_TheErrorNamesTheStore()
    {
        var rig = new Rig();
        GetOperation get = rig.Submit(new GetOperation(Messages.Bytes("a")) { TimeoutMs = 400 });

        rig.AdvanceMs(500);

        Assert.Contains($"still waiting for {Messages.Address(1)};", get.Error!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void TimeoutEndsBeforeTheLastSeedIsAsked_TheErrorDoesNotNameIt()
    {
        var rig = new Rig(new KvClientOptions { Seeds = [Messages.Address(1), Messages.Address(2)] })
        {
            AnswersRoutes = false,
        };
        GetOperation get = rig.Submit(new GetOperation(Messages.Bytes("a")) { TimeoutMs = 300 });

        rig.AdvanceMs(400);

        Assert.StartsWith(
            $"no store responded at {Messages.Address(1)};", get.Error!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void PlacementIsUnreachable_ANewClientTakesTheRoutesOfAStore()
    {
        var rig = new Rig { AnswersRoutes = false };
        rig.Get("a");
        Request first = rig.Expect(storeId: 1);
        Assert.True(first.Routes.FromStore);
        var elsewhere = new NotPlacementLeader { LeaderStore = Messages.Store(3) };
        rig.ReplyError(1, first, new RegionError { NotPlacementLeader = elsewhere });
        Assert.False(rig.Expect(storeId: 3).Routes.FromStore);

        rig.RefuseLast();

        Request again = rig.ExpectSoon(storeId: 1);
        Assert.True(again.Routes.FromStore);
        var routes = new RoutesResponse
        {
            FromStore = true,
            Stores = { Messages.Store(1) },
            Routes = { Messages.Route(10, "", "", leader: 1) },
        };
        rig.Reply(1, new Response { Id = again.Id, Routes = routes });
        Assert.NotNull(rig.Expect(storeId: 1).Get);
    }
}
