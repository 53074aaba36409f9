using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Kv.Base;
using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Server.Tests.Library;

/// <summary>Scans that list one level. Region bounds lie inside a level, and at the start of one.</summary>
public sealed class DelimiterTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Seeded]
    public async Task Levels_OfRandomKeys_AreThoseOfAModel_InEveryPageSize()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        IKvClient inside = store.Kv.WithPrefix("ls/");
        for (int round = 0; round < 12; round++)
        {
            string[] keys = [.. Enumerable.Range(0, 12).Select(_ => RandomKey(random)).Distinct()];
            await inside.DeleteRangeAsync(KvRange.All, Token);
            await inside.BatchAsync(keys.Aggregate(new WriteBatch(), (batch, key) => batch.Put(key, "v")), Token);
            string[] expected =
            [
                .. keys.Select(static key => key.IndexOf('/') is var at and >= 0 ? key[..(at + 1)] + "=" : key + "=v")
                    .Distinct().OrderBy(static row => row.Split('=')[0], StringComparer.Ordinal),
            ];
            int pageRows = 1 + (round % 4);

            Assert.Equal(
                expected,
                await inside.ScanAsync(new ScanOptions { Delimiter = "/", PageRowsMax = pageRows }, Token)
                    .Select(static row => $"{row.KeyText}={row.ValueText}").ToListAsync(Token));
            Assert.Equal(expected, await ListOverHttpAsync(pageRows));
        }
    }

    [Fact]
    public async Task Store_ReturnsOneRowOfALevel_WithoutItsValue()
    {
        await store.Kv.BatchAsync(new WriteBatch().Put("d/a/1", "v").Put("d/a/2", "v").Put("d/b", "v"), Token);
        var scan = new ScanRequest { StartKey = Bytes("d/"), EndKey = Bytes("d0"), PrefixBytes = 2 };
        scan.Delimiter = Bytes("/");
        var method = new Rpc.GrpcMethod<ScanRequest, ScanResponse>(KvReflection.Descriptor.Services[0], "Scan");

        ScanResponse page = await store.Server.Channel.CallUnaryAsync(method, scan, null, Token);

        Assert.Equal([0, 1], page.Rows.Select(static row => row.Value.Length));

        static Google.Protobuf.ByteString Bytes(string text) => Google.Protobuf.ByteString.CopyFromUtf8(text);
    }

    [Fact]
    public Task ReverseScan_WithADelimiter_IsRejected() => Assert.ThrowsAsync<KvInvalidRequestException>(
        async () => await store.Kv.ScanAsync(new ScanOptions { Delimiter = "/", Reverse = true }).ToListAsync(Token));

    private static string RandomKey(DeterministicRandom random) => "abc"[random.Next(3)]
        + string.Concat(Enumerable.Range(0, random.Next(4)).Select(_ => "//0123"[random.Next(6)]));

    private async Task<List<string>> ListOverHttpAsync(int pageRows)
    {
        List<string> rows = [];
        for (string? next = ""; next is not null;)
        {
            JsonNode page = (await store.Http.GetFromJsonAsync<JsonNode>(
                $"scan?prefix=ls/&delimiter=/&limit={pageRows}&continuation={next}", Token))!;
            rows.AddRange(page["rows"]!.AsArray().Select(static row => $"{$"{row!["key"]}"[3..]}={row["value"]}"));
            next = (string?)page["continuation"];
        }

        return rows;
    }
}
