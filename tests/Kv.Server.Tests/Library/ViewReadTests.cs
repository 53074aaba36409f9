using System.Text.Json.Nodes;
using Kv.Base;
using Kv.Client;

namespace Kv.Server.Tests.Library;

/// <summary>Scans and multi-gets that name a view.</summary>
public sealed class ViewReadTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Reads_OfSmallAndLargeRowsInTwoRegions_ReturnTheViewInTheCallersOrder()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        SortedDictionary<string, string> rows = new(StringComparer.Ordinal);
        for (int number = 0; number < 30; number++)
        {
            string key = $"t/{random.Next(10)}/{number}";
            rows[key] = new string('v', random.Chance(0.3) ? 300_000 : number);
            await store.Kv.PutAsync(key, rows[key], Token);
        }

        string view = $"{(await store.CallAsync("views/open", "{'prefix':'t/'}"))["view"]}";
        await store.Kv.DeleteRangeAsync(KvRange.Prefix("t/"), Token);
        string[] candidates = [.. rows.Keys, "t/absent"];
        string[] asked = [.. Enumerable.Range(0, 60).Select(_ => candidates[random.Next(candidates.Length)])];

        List<string?> values = [];
        while (values.Count < asked.Length)
        {
            string keys = string.Join(',', asked.Skip(values.Count).Select(static key => $"'{key}'"));
            JsonArray read =
                (await store.CallAsync("multi-get", $"{{'view':'{view}','keys':[{keys}]}}"))["rows"]!.AsArray();
            Assert.NotEmpty(read);
            values.AddRange(read.Select(static row => (string?)row?["value"]));
        }

        string form = $"view={Uri.EscapeDataString(view)}";
        List<string> scanned = [];
        for (string? token = ""; token is not null;)
        {
            JsonNode page = await store.CallAsync("scan", $"{form}&limit=4&continuation={token}");
            scanned.AddRange(page["rows"]!.AsArray().Select(static row => $"{row!["key"]}"));
            token = (string?)page["continuation"];
        }

        Assert.Equal(asked.Select(rows.GetValueOrDefault), values);
        Assert.Equal(rows.Keys, scanned);
        Assert.Equal("invalid", $"{(await store.CallAsync("scan", $"{form}&reverse"))["kind"]}");
        Assert.Equal("invalid", $"{(await store.CallAsync("scan", "view="))["kind"]}");
    }
}
