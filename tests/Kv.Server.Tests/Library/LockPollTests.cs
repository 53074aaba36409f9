using System.Text.Json.Nodes;
using Kv.Client;

namespace Kv.Server.Tests.Library;

public sealed class LockPollTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private readonly string _name = $"{Guid.NewGuid()}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Ticket_KeepsItsPlaceAcrossPolls_AlsoIfItHasExpired()
    {
        await using KvLock held = await store.Kv.LockAsync(_name, TimeSpan.FromHours(1), Token);
        string first = await JoinAsync(holder: 1);
        await store.Kv.DeleteAsync($"{_name}#waiting/{first}", Token);

        JsonNode again = await PollAsync(holder: 1, waitMs: 0, $"'stays':true,'ticket':'{first}'");
        Assert.Equal([$"{_name}#waiting/{first}"], await TicketsAsync());
        await held.DisposeAsync();
        JsonNode granted = await PollAsync(holder: 1, waitMs: 60_000, $"'stays':true,'ticket':'{first}'");

        Assert.Equal(first, $"{again["ticket"]}");
        Assert.True((ulong)granted["token"]! > held.Token);
        await Wait.UntilAsync(async () => (await TicketsAsync()).FirstOrDefault());
    }

    [Fact]
    public async Task Holder_FindsItsOwnLock_AndOnlyItCanRenewAndReleaseIt()
    {
        JsonNode[] grants = [await PollAsync(holder: 1, waitMs: 0), await PollAsync(holder: 1, waitMs: 0)];

        Assert.Equal($"{grants[0]["token"]}", $"{grants[1]["token"]}");
        Assert.Equal("ann", await store.Kv.LockOwnerAsync(_name, Token));
        foreach ((string op, int holder, bool isApplied) in ((string, int, bool)[])
            [("renew_lock", 2, false), ("unlock", 2, false), ("renew_lock", 1, true), ("unlock", 1, true)])
        {
            string ttl = op == "unlock" ? "" : ",'ttl_ms':3600000";
            JsonNode result = await store.CallAsync("renew", $"{{'calls':[{{'op':'{op}',{Holder(holder)}{ttl}}}]}}");
            Assert.Equal(isApplied, (bool)result["applied"]!);
        }
    }

    [Fact]
    public async Task Poll_WithHeartbeats_BeginsWithAnEmptyLine_AndEndsWithItsProblem()
    {
        await store.Kv.PutAsync(_name, "", Token);
        using var request = new HttpRequestMessage(HttpMethod.Post, "acquire?wait_ms=1500&timeout_ms=60000")
        {
            Content = new StringContent($"{{{Holder(1)}}}".Replace('\'', '"')),
            Headers = { { "Kv-Heartbeat-Ms", "500" }, { "Idempotency-Key", _name } },
        };

        using HttpResponseMessage response = await store.Http.SendAsync(request, Token);

        string text = await response.Content.ReadAsStringAsync(Token);
        Assert.Equal((true, '\n'), (response.IsSuccessStatusCode, text[0]));
        Assert.Equal("locked", $"{JsonNode.Parse(text)!["problem"]!["kind"]}");
    }

    private string Holder(int holder) => $"'key':'{_name}','owner':'ann','holder':'{holder:x16}'";

    /// <summary>On a busy machine, a short wait may end before its request has a ticket.</summary>
    private async Task<string> JoinAsync(int holder, int waitMs = 100) =>
        (string?)(await PollAsync(holder, waitMs, "'stays':true"))["ticket"] ?? await JoinAsync(holder, 2 * waitMs);

    private Task<JsonNode> PollAsync(int holder, int waitMs, string fields = "'stays':false") => store.CallAsync(
        $"acquire?wait_ms={waitMs}",
        $"{{{Holder(holder)},'ttl_ms':3600000,'fair':true,{fields}}}",
        $"{Guid.NewGuid()}");

    private ValueTask<string[]> TicketsAsync() =>
        store.Kv.ScanPrefixAsync(_name + "#", Token).Select(static row => row.KeyText).ToArrayAsync(Token);
}
