using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Server.Routing;

namespace Kv.Server.Tests.Library;

public sealed class ViewHandleTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    [Fact]
    public void Handle_HasOnlyTheHashedIdsOfTransactions()
    {
        var plain = new TransactionId { Session = ByteString.CopyFromUtf8("sixteen-byte-key"), Sequence = 1 };
        TransactionId hashed = TransactionIdentity.FromMessage(plain)!.Value.Hashed().ToMessage();
        var part = new ViewPart(1, default, default, new() { Region = new() }, []) { Committed = [plain, hashed] };

        Assert.Equal([hashed], ViewHandle.Parse(ViewHandle.Write([part]))[0].Committed);
    }

    /// <summary>No other test of this class makes the store route a call.</summary>
    [Fact]
    public async Task Read_AtAStoreThatHasRoutedNothing_ReachesTheStoresOfTheView()
    {
        string view = ViewHandle.Write([new(1, default, default, new() { Region = new() { Id = 3 } }, storeIds: [1])]);

        Assert.Equal("view_lost", $"{(await store.CallAsync("scan", $"view={Uri.EscapeDataString(view)}"))["kind"]}");
    }
}
