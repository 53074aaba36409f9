using Kv.Client;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class FullDiskTransactionTests
{
    [Fact]
    public async Task Transactions_ThatOnlyReadOrDelete_PassAFullDisk()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        ServerOptions options = RunningServer.ReadOptions(
            folder.Path, TestPorts.Addresses(3), "--set", "cluster.initialSplitKeys=m") with
        { ListenFirstMs = 0 };
        await using var store = EmbeddedStore.Start(options, NullLoggerFactory.Instance);
        await using var client = new KvClient(
            new KvClientOptions { Seeds = [options.ClientAddress], OperationTimeout = TimeSpan.FromMinutes(1) });
        await client.BatchAsync(new WriteBatch().Put("a", "1").Put("z", "1"));
        store.SetDiskFull(true);
        await Wait.UntilAsync(async () =>
            await Record.ExceptionAsync(async () => await client.PutAsync("a", "1")) is KvDiskFullException
                ? null
                : "a put passes");

        int count = await client.TransactAsync(async tx =>
            (await tx.ScanAsync(KvRange.All)).Count + ((await tx.GetAsync("absent"))?.Length ?? 0));
        await Assert.ThrowsAsync<KvDiskFullException>(
            () => client.TransactAsync(async tx => tx.Put("z", await tx.GetAsync("a"))));
        await client.TransactAsync(async tx => tx.Delete((await tx.ScanAsync(KvRange.All))[0].Key));

        Assert.Equal(2, count);
        Assert.False(await client.ExistsAsync("a"));
    }
}
