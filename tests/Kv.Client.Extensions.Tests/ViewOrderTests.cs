using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

public sealed class ViewOrderTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task View_AfterASplitThatTheClientDoesNotKnow_IsInKeyOrder()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(1, cancellationToken: Token);
        await using var admin = new KvAdmin(cluster.Addresses, TimeSpan.FromMinutes(1));
        await admin.SplitRegionAsync(new() { SplitKeys = { ByteString.CopyFromUtf8("c") } }, Token);
        await cluster.Client.BatchAsync(new WriteBatch().Put("a", "1").Put("b", "1").Put("c", "1"), Token);
        await admin.SplitRegionAsync(new() { SplitKeys = { ByteString.CopyFromUtf8("b") } }, Token);

        await using KvView view = await cluster.Client.OpenViewAsync(KvRange.All, cancellationToken: Token);

        Assert.Equal(["a", "b", "c"], await view.ScanAsync(Token).Select(static row => row.KeyText).ToListAsync(Token));
    }
}
