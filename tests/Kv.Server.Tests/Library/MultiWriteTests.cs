using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Server.Tests.Library;

/// <summary>Writes of many keys that are not atomic. The keys a, m and z lie in three regions.</summary>
public sealed class MultiWriteTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task MultiPut_SetsKeysOfAllRegions_WithTheLastValueOfEach_AndMultiDeleteRemovesThem()
    {
        const string Rows = "{'keys':['z1','a1','m1','a1'],'values':['1','2','3','4'],'ttl_ms':3600000}";

        Assert.Equal(204, (await store.PostAsync("multi-put", Rows)).Status);
        Assert.Equal(["4", "3", "1"], await ValuesAsync("a1", "m1", "z1"));
        Assert.NotNull((await store.Kv.GetWithRevisionAsync("m1", Token))!.Value.TimeToLive);

        Assert.Equal(204, (await store.PostAsync("multi-delete", "{'keys':['z1','a1','absent']}")).Status);
        Assert.Equal([null, "3", null], await ValuesAsync("a1", "m1", "z1"));
    }

    [Theory]
    [InlineData("{'keys':['a2','z2'],'values':['1']}", null, "2 keys and 1 values")]
    [InlineData("{'keys':['a2',''],'values':['1','2']}", null, "at index 1: the key is empty")]
    [InlineData("{'keys':['a2','kvctl/restore'],'values':['1','2']}", null, "kvctl")]
    [InlineData("{'keys':['a2','z2'],'values':['1',null]}", null, "value must be a string")]
    [InlineData("{'keys':['a2','z2'],'values':['1','2'],'ttl_ms':9000000000000}", null, "100 years")]
    [InlineData("{'keys':['a2','z2'],'values':['1','2']}", "once", "takes no idempotency key")]
    public async Task MultiPut_WithOneFault_WritesNoKey(string body, string? idempotencyKey, string cause)
    {
        (int status, JsonNode[] lines) = await store.PostAsync("multi-put", body, idempotencyKey);

        Assert.Equal(400, status);
        Assert.Contains(cause, $"{lines.Single()["detail"]}", StringComparison.Ordinal);
        Assert.Equal([null, null], await ValuesAsync("a2", "z2"));
    }

    [Theory]
    [InlineData(MutationKind.CompareAndPut)]
    [InlineData(MutationKind.Put)]
    public async Task MultiWrite_WithACondition_WritesNoKey(MutationKind kind)
    {
        var plain = new Mutation { Key = ByteString.CopyFromUtf8("a3") };
        var guarded =
            new Mutation { Kind = kind, Key = ByteString.CopyFromUtf8("z3"), Expected = new() { Revision = 1 } };
        var method = new Rpc.GrpcMethod<MultiWriteRequest, MultiWriteResponse>(Gateway.Descriptor, "MultiWrite");

        var error = await Assert.ThrowsAsync<RpcException>(async () =>
            await store.Server.Channel.CallUnaryAsync(method, new() { Mutations = { plain, guarded } }, null, Token));

        Assert.Equal(StatusCode.InvalidArgument, error.StatusCode);
        Assert.Equal([null, null], await ValuesAsync("a3", "z3"));
    }

    private async Task<List<string?>> ValuesAsync(params string[] keys)
    {
        List<string?> values = [];
        foreach (string key in keys)
        {
            values.Add(await store.Kv.GetTextAsync(key, Token));
        }

        return values;
    }
}
