using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>Which store is asked for a page of a view.</summary>
public sealed class ViewPageTests
{
    [Fact]
    public async Task Row_ThatATransactionHoldsBeyondItsExpiry_HasTheShortestTtl()
    {
        await using KvClient client = KvClient.Create(
            new KvClientOptions { Seeds = [Messages.Address(1)] }, (_, sink) => new HeldRowStore(sink).Owned);
        var opened = new ViewStepResult { Region = Messages.Region(10, "", "m"), RegionTime = 9_000_000 };
        await client.StoresAsync(TestContext.Current.CancellationToken);
        var view = new KvView(client, KvRange.All, [new ViewPart(viewId: 7, default, default, opened, storeIds: [1])]);

        KeyValueEntry row = await view.ScanAsync().SingleAsync(TestContext.Current.CancellationToken);

        Assert.Equal(TimeSpan.FromMilliseconds(1), row.TimeToLive);
    }

    private sealed class HeldRowStore(IClientTransportSink sink) : IClientTransport, IAsyncDisposable
    {
        public KvClient.OwnedTransport Owned => new(this, this);

        public void Send(string address, PipelineRequest message)
        {
            foreach (Request request in message.Requests)
            {
                var row = new ViewRow { Key = Google.Protobuf.ByteString.CopyFromUtf8("a"), Found = true, Expiry = 1 };
                Response response = request.Routes is null
                    ? new() { Id = request.Id, ViewPage = new() { Rows = { row } } }
                    : new() { Id = request.Id, Routes = new() { Stores = { Messages.Store(1) } } };
                sink.OnResponses(address, new PipelineResponse { Responses = { response } });
            }
        }

        public ValueTask DisposeAsync() => default;
    }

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
