using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>Which store is asked for a page of a view.</summary>
public sealed class ViewPageTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ReplacementAtTheAddressOfAStore_CannotServeTheView_TheNextStoreIsAsked(bool isLost)
    {
        var rig = new Rig();
        rig.Pump.LearnStore(Messages.Store(2));
        rig.Pump.LearnStore(Messages.Store(3));
        rig.Pump.LearnStore(new StoreInfo { Id = 4, ClientAddress = Messages.Address(3), Incarnation = 1 });
        var opened = new ViewStepResult { Region = Messages.Region(10, "", "m") };
        ViewPageOperation page = rig.Submit(new ViewPageOperation
        {
            Part = new ViewPart(viewId: 7, default, default, opened, storeIds: [3, 2]),
            Start = default,
            End = default,
        });

        RegionError error = isLost ? new() { ViewLost = new ViewLost() } : new() { NotReady = new NotReady() };
        rig.ReplyError(3, rig.ExpectSoon(3), error);
        rig.Reply(2, new Response { Id = rig.ExpectSoon(2).Id, ViewPage = new() });

        Assert.True(page.IsCompleted);
        Assert.Equal(Messages.Address(2), page.AnsweredBy);
    }
}
