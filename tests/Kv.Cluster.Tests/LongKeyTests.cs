using Kv.Client;
using Kv.Protocol;

namespace Kv.Cluster.Tests;

/// <summary>Keys as long as they can be, past all checks on the way.</summary>
[Long]
public sealed class LongKeyTests(ThreeStores fixture) : IClassFixture<ThreeStores>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Scan_PagesOfOneRow_PassTheLongestKeysBothWays()
    {
        await using KvClient client = await fixture.Cluster.ConnectAsync();
        byte[][] keys = [.. Enumerable.Range(0, 4).Select(i => Key((byte)i))];
        foreach (byte[] key in keys)
        {
            await client.PutAsync(key, key, Token);
        }

        Assert.Equal(keys, await ScanAsync(client, reverse: false));
        Assert.Equal(keys.Reverse(), await ScanAsync(client, reverse: true));

        await client.DeleteRangeAsync(keys[1], (byte[])[.. keys[2], 0], Token);
        Assert.Equal([keys[0], keys[3]], await ScanAsync(client, reverse: false));
    }

    private static async Task<List<byte[]>> ScanAsync(KvClient client, bool reverse)
    {
        var found = new List<byte[]>();
        var options = new ScanOptions { Prefix = "long-key"u8.ToArray(), PageRowsMax = 1, Reverse = reverse };
        await foreach (KeyValueEntry row in client.ScanAsync(options, Token))
        {
            found.Add(row.Key.ToArray());
        }

        return found;
    }

    private static byte[] Key(byte last)
    {
        byte[] key = new byte[Limits.KeyBytesCeiling];
        "long-key"u8.CopyTo(key);
        key[^1] = last;
        return key;
    }
}
