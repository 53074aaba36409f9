using System.Text.Json.Nodes;
using Kv.Client;

namespace Kv.Server.Tests.Library;

/// <summary>The results of a commit, its touches, and its size.</summary>
public sealed class CommitTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private readonly string _id = $"{Guid.NewGuid()}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("a", "b")]
    [InlineData("a", "z")]
    public async Task Results_HaveTheRevisionsAndSums_InOneRegionAndInTwo(string first, string second)
    {
        (string low, string high) = (first + _id, second + _id);
        await store.Kv.PutAsync(low + "n", "40", Token);

        JsonNode response = await store.CallAsync("transact", $$"""
            {'results':true,'operations':[{'op':'put','key':'{{high}}','value':''},
            {'op':'add','key':'{{low}}n','by':2},{'op':'append','key':'{{high}}n','value':'abc'},
            {'op':'put','key':'{{low}}','value':''},{'op':'put','key':'{{high}}x','value':''},
            {'op':'delete','key':'{{high}}x'}]}
            """);

        JsonArray results = response["results"]!.AsArray();
        IReadOnlyList<ValueWithRevision?> stored =
            await store.Kv.MultiGetAsync([high, low + "n", high + "n", low, high + "x", high + "x"], null, Token);
        Assert.Equal(stored.Select(one => one?.Revision), results.Select(one => (ulong?)one!["revision"]));
        Assert.Equal([null, "42", "3", null, null, null], results.Select(one => (string?)one!["number"]));
    }

    [Fact]
    public async Task Touch_GivesKeysOfTwoRegionsOneTtl_AndItsRetryChangesNothing()
    {
        await store.Kv.BatchAsync(new WriteBatch().Put("a" + _id, "1").Put("z" + _id, "2"), Token);
        string touches = $"{{'operations':[{Touch("a")},{Touch("z")},{{'op':'add','key':'n{_id}'}}]}}";

        Assert.Equal(204, (await store.PostAsync("transact", touches, _id)).Status);
        ValueWithRevision touched = (await store.Kv.GetWithRevisionAsync("a" + _id, null, Token))!.Value;
        await store.Kv.DeleteAsync("z" + _id, Token);

        Assert.Equal(204, (await store.PostAsync("transact", touches, _id)).Status);
        Assert.Equal(412, (await store.PostAsync("transact", touches, "other")).Status);
        Assert.Equal("1"u8.ToArray(), touched.Value);
        Assert.InRange(touched.TimeToLive!.Value.TotalMinutes, 30, 60);
        Assert.Equal("1", await store.Kv.GetTextAsync("n" + _id, Token));
    }

    [Theory]
    [InlineData("'ranges':[{'prefix':'KEY'}]", false)]
    [InlineData("'keys':['KEY']", true)]
    public async Task Touch_OfAKeyThatHasComeOrGoneSinceItsProof_IsAConflict(string read, bool didExist)
    {
        string key = "a" + _id;
        await (didExist ? (Task)store.Kv.PutAsync(key, "", Token).AsTask() : Task.CompletedTask);
        JsonNode proof = (await store.CallAsync("read", $"{{{read.Replace("KEY", key)}}}"))["proof"]!;
        await store.Kv.BatchAsync(didExist ? new WriteBatch().Delete(key) : new WriteBatch().Put(key, ""), Token);

        JsonNode problem = await store.CallAsync("transact", $"{{'proofs':['{proof}'],'operations':[{Touch("a")}]}}");

        Assert.Equal("conflict", $"{problem["kind"]}");
    }

    [Fact]
    public async Task Touch_OfAKeyThatTheCommitAlsoWrites_IsRejected()
    {
        JsonNode problem = await store.CallAsync(
            "transact", $"{{'operations':[{{'op':'put','key':'a{_id}','value':'new'}},{Touch("a")}]}}");

        Assert.Contains("no other write", $"{problem["detail"]}");
    }

    [Theory]
    [InlineData("c")]
    [InlineData("dnu")]
    public async Task TenThousandBinaryKeys_AreReadAndWritten_InOneRegionAndInMany(string firstBytes)
    {
        byte[][] keys =
        [
            .. Enumerable.Range(0, 10_000)
                .Select(i => (byte[])[(byte)firstBytes[i % firstBytes.Length], 0xFF, .. BitConverter.GetBytes(i)]),
        ];

        for (int run = 0; run < 2; run++)
        {
            await store.Kv.TransactAsync(
                tx => Task.WhenAll(keys.Select(async key => tx.Put(key, (byte[])[.. await tx.GetAsync(key) ?? [], 7]))),
                Token);
        }

        IReadOnlyList<ValueWithRevision?> stored = await store.Kv.MultiGetAsync([.. keys], null, Token);
        Assert.All(stored, row => Assert.Equal([7, 7], row!.Value.Value));
    }

    [Theory]
    [InlineData(8, 204)]
    [InlineData(9, 400)]
    public async Task Commit_TakesEightMebibytesOfRawBytes(int count, int status)
    {
        string value = Convert.ToBase64String(new byte[(1 << 20) - 2]);
        IEnumerable<string> puts = Enumerable.Range(0, count)
            .Select(i => $"{{'op':'put','key':'{"az"[i % 2]}{i}','value':'{value}','value_encoding':'base64'}}");

        string body = $"{{'operations':[{string.Join(',', puts)}]}}";
        Assert.Equal(status, (await store.PostAsync("transact", body)).Status);
    }

    private string Touch(string first) => $"{{'op':'touch','key':'{first}{_id}','ttl_ms':3600000}}";
}
