using System.Text.Json;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Recovery.Backup;

namespace Kv.Cluster.Tests.Backups;

/// <summary>A cluster of one store, and a directory for its backups.</summary>
internal sealed class BackupLab(TestCluster cluster, KvClient client) : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();

    public TestCluster Cluster => cluster;

    public KvClient Client => client;

    /// <summary>Writes what an interrupted restore leaves. Its key is reserved.</summary>
    public static async Task LeaveMarkAsync(TestCluster target, RestoreMark mark)
    {
        await using var writer = new KvClient(new KvClientOptions { Seeds = target.Seeds, IsRestore = true });
        await writer.PutAsync(RestoreMark.Key, mark.ToBytes());
    }

    public string this[string name] => _folder[name];

    public static async Task<BackupLab> StartAsync(int regions = 2, params string[] arguments)
    {
        TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions, arguments);
        return new BackupLab(cluster, await cluster.ConnectAsync());
    }

    public static FinishedBackup Open(string folder) => FinishedBackup.Open(new ReadOnlyFileSystem(), folder);

    /// <summary>Everything but the revisions.</summary>
    public static async Task<List<string>> RowsOfAsync(string folder) =>
        await Open(folder).ReadRangeAsync(KvRange.All).Select(static row =>
            $"{Convert.ToHexString(row.Key.Span)} {(row.Value is { } value ? Convert.ToHexString(value.Span) : "-")} "
            + $"{row.Expires:O} {row.Lease} {row.Sequence}").ToListAsync();

    public Task<KvctlResult> RunAsync(params string[] args) => Kvctl.RunAsync(cluster.Seeds, args);

    public async Task<JsonElement> JsonAsync(params string[] args) =>
        JsonElement.Parse((await RunAsync([.. args, "-o", "json"])).Succeeded().Output);

    /// <summary>Each pair is a key, an equals sign and a value.</summary>
    public async Task PutAsync(params string[] pairs)
    {
        foreach (string[] chunk in pairs.Chunk(10_000))
        {
            var batch = new WriteBatch();
            foreach (string[] pair in chunk.Select(static pair => pair.Split('=')))
            {
                batch.Put(pair[0], pair[1]);
            }

            await client.BatchAsync(batch);
        }
    }

    public async Task<string> ScanAsync(string prefix) => string.Join(
        ' ', await client.ScanPrefixAsync(prefix).Select(static row => $"{row.KeyText}={row.ValueText}").ToListAsync());

    public async ValueTask DisposeAsync()
    {
        await client.DisposeAsync();
        await cluster.DisposeAsync();
        _folder.Dispose();
    }
}
