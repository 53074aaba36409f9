using System.Net;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Cluster.Tests.Backups;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Races;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Defaults;

public sealed class ReservedKeyTests
{
    private static readonly string[] Reserved = ["kvctl/restore", "kvctl/standby/x"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ReservedKeys_AreRejectedByEveryInterface_AndCanBeDeleted()
    {
        await using BackupLab lab = await BackupLab.StartAsync(regions: 2, Examples.WithApi);
        await using var connections = new Connections(lab.Cluster);
        foreach (string key in Reserved)
        {
            await RejectedByClientAsync(lab.Client, key);
            await RejectedByStoreAsync(connections, key);
            byte[] row = Encoding.UTF8.GetBytes($$"""{"key":"{{key}}","value":"v"}""");
            KvctlResult import = await Kvctl.RunAsync(lab.Cluster.Seeds, row, "import", "-");
            Assert.Equal(1, import.ExitCode);
            Assert.Contains("reserves", import.Error, StringComparison.Ordinal);
            Assert.Equal("", await lab.ScanAsync(""));

            await DeletedAsync(lab, key, async () => await lab.Client.DeleteAsync(key, Token));
            await DeletedAsync(lab, key, () => connections.Http.DeleteAsync(connections.Url(0, $"keys/{key}"), Token));
            await DeletedAsync(lab, key, () => lab.RunAsync("delete", key));
        }

        await lab.PutAsync("kvctl/restored=v", "kvctl/standby=v");
        Assert.Equal("kvctl/restored=v kvctl/standby=v", await lab.ScanAsync(""));
    }

    [Fact]
    [Sweep]
    public async Task RestoreToAReservedKey_IsRejectedByItsDryRun()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("a/standby/role=v");
        (await lab.RunAsync("backup", lab["backup"])).Succeeded();

        KvctlResult dry = await lab.RunAsync("restore", lab["backup"], "--prefix", "a/", "--to", "kvctl/", "--dry-run");

        Assert.Equal(1, dry.ExitCode);
        Assert.Contains("reserved key kvctl/standby/role", dry.Error, StringComparison.Ordinal);
    }

    private static async Task RejectedByClientAsync(KvClient kv, string key)
    {
        Func<Task>[] writes =
        [
            async () => await kv.PutAsync(key, "v", Token),
            async () => await kv.PutIfAbsentAsync(key, "v", Token),
            async () => await kv.AddAsync(key, Token),
            async () => await kv.WithPrefix("kvctl/").PutAsync(key["kvctl/".Length..], "v", Token),
            async () => await kv.BatchAsync(new WriteBatch().Put("ü", "v").Put(key, "v"), Token),
            async () => await kv.BatchAsync(new WriteBatch().PutIfAbsent("ü", "v").Put(key, "v"), Token),
            () => kv.TransactAsync(transaction => transaction.Put(key, "v"), Token),
        ];
        foreach (Func<Task> write in writes)
        {
            KvInvalidRequestException error = await Assert.ThrowsAsync<KvInvalidRequestException>(write);
            Assert.Contains("is reserved", error.Message, StringComparison.Ordinal);
        }
    }

    private static async Task RejectedByStoreAsync(Connections connections, string key)
    {
        (HttpMethod Method, string Path, string Body)[] requests =
        [
            (HttpMethod.Put, $"keys/{key}", "v"),
            (HttpMethod.Post, $"add/{key}", ""),
            (HttpMethod.Post, "transact", $$"""{"operations":[{"op":"put","key":"{{key}}","value":"v"}]}"""),
        ];
        foreach ((HttpMethod method, string path, string body) in requests)
        {
            using var request = new HttpRequestMessage(method, connections.Url(0, path));
            request.Content = new StringContent(body);
            using HttpResponseMessage response = await connections.Http.SendAsync(request, Token);
            Assert.Contains("is reserved", await response.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        }

        var put = new Mutation { Key = ByteString.CopyFromUtf8(key) };
        await RejectedByGatewayAsync<PutRequest, WriteResponse>(connections, "Put", new() { Key = put.Key });
        await RejectedByGatewayAsync<WriteRequest, WriteResponse>(connections, "Write", new() { Mutations = { put } });
        await RejectedByGatewayAsync<TransactRequest, TransactResponse>(
            connections, "Transact", new() { Mutations = { put } });
    }

    private static async Task RejectedByGatewayAsync<TRequest, TResponse>(
        Connections connections, string method, TRequest request)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        RpcException error = await Assert.ThrowsAsync<RpcException>(async () => await connections.Channels[0]
            .CallUnaryAsync(Connections.Method<TRequest, TResponse>("Gateway", method), request, options: null, Token));
        Assert.Equal(StatusCode.InvalidArgument, error.StatusCode);
        Assert.Contains("is reserved", error.Status.Detail, StringComparison.Ordinal);
    }

    /// <summary>An application of an earlier release may have written the key.</summary>
    private static async Task DeletedAsync(BackupLab lab, string key, Func<Task> delete)
    {
        await using var writer = new KvClient(new KvClientOptions { Seeds = lab.Cluster.Seeds, IsRestore = true });
        await writer.PutAsync(key, "v", Token);
        Assert.Equal($"{key}=v", await lab.ScanAsync(""));
        await delete();
        Assert.Equal("", await lab.ScanAsync(""));
    }
}
