using System.Text.Json.Nodes;
using Kv.Base;
using Kv.Client;

namespace Kv.Server.Tests.Library;

/// <summary>Transactions whose reads and commit are separate calls.</summary>
public sealed class ProofTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private readonly string _room = $"room/{Guid.NewGuid()}/";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Booking_AfterAGetOfAKeyThatItsScanLacked_Conflicts()
    {
        JsonNode scan = await ReadAsync($"'ranges':[{{'prefix':'{_room}'}}]");
        await store.Kv.PutAsync(_room + "bob", "", Token);
        JsonNode get = await ReadAsync($"'keys':['{_room}bob']");

        Assert.Equal("conflict", await CommitAsync([scan, get], Put("ann")));
        Assert.Equal("conflict", await CommitAsync([scan], Put("ann")));
        Assert.Equal("condition_failed", await CommitAsync([scan], Check("bob", get) + Put("ann")));
        Assert.False(await store.Kv.ExistsAsync(_room + "ann", Token));
        Assert.Equal("committed", await CommitAsync([get], Put("ann")));
    }

    [Theory]
    [InlineData("'limit':1", "c", "committed")]
    [InlineData("'limit':1", "a", "conflict")]
    [InlineData("'limit':1,'reverse':true", "a", "committed")]
    [InlineData("'limit':1,'reverse':true", "c", "conflict")]
    [InlineData("'limit':2,'keys_only':true", "c", "conflict")]
    public async Task RangeWithALimit_IsProvenUpToItsLastRow(string shape, string added, string outcome)
    {
        await store.Kv.PutAsync(_room + "b", "", Token);
        JsonNode scan = await ReadAsync($"'ranges':[{{'prefix':'{_room}',{shape}}}]");
        await store.Kv.PutAsync(_room + added, "", Token);

        Assert.Equal(outcome, await CommitAsync([scan], operations: ""));
    }

    [Fact]
    public async Task Read_WithOperations_ShowsThem_AndProvesOnlyWhatTheyDependOn()
    {
        await store.Kv.PutAsync(_room + "a", "1", Token);
        await store.Kv.PutAsync(_room + "b", "1", Token);
        await store.Kv.PutAsync(_room + "c", "1", Token);
        string operations = $"'operations':[{{'op':'delete','key':'{_room}a'}},{{'op':'add','key':'{_room}b','by':4}},"
            + $"{{'op':'put','key':'{_room}0','value':'x'}},{{'op':'append','key':'{_room}0','value':'y'}}]";

        JsonNode replaced = await ReadAsync($"'keys':['{_room}a','{_room}0'],{operations}");
        JsonNode added = await ReadAsync($"'keys':['{_room}b'],{operations}");
        JsonNode scanned =
            (await ReadAsync($"'ranges':[{{'prefix':'{_room}','limit':3}}],{operations}"))["ranges"]![0]!;

        Assert.Equal(["@", "xy@0"], Describe(replaced));
        Assert.Equal(["5@0"], Describe(added));
        Assert.Equal(["xy@0", "5@0", $"1@{scanned["rows"]![2]!["revision"]}"], Describe(scanned));
        await store.Kv.PutAsync(_room + "a", "2", Token);
        await store.Kv.PutAsync(_room + "b", "2", Token);
        Assert.Equal("committed", await CommitAsync([replaced], Put("d")));
        Assert.Equal("conflict", await CommitAsync([added], Put("d")));

        static IEnumerable<string> Describe(JsonNode read) =>
            read["rows"]!.AsArray().Select(static row => $"{row?["value"]}@{row?["revision"]}");
    }

    [Theory]
    [InlineData("'keys':['k'],'operations':[{'op':'put','key':'k','value':'x'},{'op':'add','key':'k'}]", "wrong_value")]
    [InlineData("'keys':['k'],'operations':[{'op':'check','key':'k','absent':true}]", "invalid")]
    [InlineData("'ranges':[{}],'operations':[{'op':'put','key':'k','value':'','ttl_ms':1000000000000000}]", "invalid")]
    [InlineData("'ranges':[{},{}],'operations':[{'op':'delete','key':'k'}]", "invalid")]
    public async Task Read_WithOperationsThatItCannotShow_IsRejected(string fields, string kind) =>
        Assert.Equal(kind, $"{(await store.CallAsync("read", $"{{{fields}}}"))["kind"]}");

    [Fact]
    public async Task Read_OfOneLargeWriteManyTimes_ReturnsOnlyTheFirstKeys()
    {
        string keys = string.Join(',', Enumerable.Repeat("'k'", 1_000));

        JsonNode read = await ReadAsync(
            $"'keys':[{keys}],'operations':[{{'op':'put','key':'k','value':'{new string('v', 100_000)}'}}]");

        Assert.Equal((4, true), (read["rows"]!.AsArray().Count, (bool)read["more"]!));
    }

    [Fact]
    public async Task LockThatWasLost_FailsTheCondition_AndAChangedReadConflicts()
    {
        await store.Kv.PutAsync(_room + "lock", "", Token);
        JsonNode held = await ReadAsync($"'keys':['{_room}lock']");
        JsonNode read = await ReadAsync($"'keys':['{_room}a']");
        await store.Kv.PutAsync(_room + "a", "", Token);

        Assert.Equal("conflict", await CommitAsync([read], Check("lock", held) + Put("b")));
        read = await ReadAsync($"'keys':['{_room}a']");
        await store.Kv.DeleteAsync(_room + "lock", Token);
        Assert.Equal("condition_failed", await CommitAsync([read], Check("lock", held) + Put("b")));
    }

    [Fact]
    public async Task Retry_OfACommitThatHasChangedItsOwnReads_GetsItsFirstOutcome()
    {
        JsonNode read = await ReadAsync($"'keys':['a-count'],'ranges':[{{'prefix':'{_room}'}}]");
        string operations = Put("ann") + "{'op':'add','key':'a-count'},";

        Assert.Equal("committed", await CommitAsync([read], operations, idempotencyKey: "same"));
        Assert.Equal("committed", await CommitAsync([read], operations, idempotencyKey: "same"));

        Assert.Equal("1", await store.Kv.GetTextAsync("a-count", Token));
    }

    [Fact]
    public async Task Turn_ReservesTheKeys_UntilTheCommit()
    {
        JsonNode first = await ReadAsync("'ranges':[{'prefix':'t/'}]");
        await store.Kv.PutAsync("t/9", "first", Token);
        string turn = $"{(await PostCommitAsync([first], "{'op':'put','key':'t/0','value':''},"))!["turn"]}";

        // A reservation lasts a second, which a busy machine can miss.
        await Wait.UntilAsync(async () =>
        {
            JsonNode read = await ReadAsync($"'ranges':[{{'prefix':'t/'}}],'turn':'{turn}'");
            Task rival = store.Kv.PutAsync("t/9", "rival", Token).AsTask();
            await Task.WhenAny(rival, Task.Delay(100, Token));
            JsonNode? problem = await PostCommitAsync([read], "{'op':'put','key':'t/0','value':''},");
            await rival;
            turn = $"{problem?["turn"]}";
            return problem?.ToJsonString();
        });
    }

    [Fact]
    public async Task LargeCommit_WithinItsReservation_IsNotOvertakenByAWaitingWrite()
    {
        string[] keys = [.. Enumerable.Range(0, 100).Select(i => $"{_room}{i}")];
        string read = $"'keys':[{string.Join(',', keys.Select(static key => $"'{key}'"))}]";
        string writes = string.Concat(Enumerable.Range(0, 100).Select(i => Put($"copy/{i}")));
        for (int round = 0; round < 10; round++)
        {
            JsonNode first = await ReadAsync(read);
            await store.Kv.PutAsync(keys[0], "first", Token);
            string turn = $"{(await PostCommitAsync([first], writes))!["turn"]}";
            long began = TimeProvider.System.GetTimestamp();
            JsonNode second = await ReadAsync($"{read},'turn':'{turn}'");
            Task rival = store.Kv.PutAsync(keys[0], "rival", Token).AsTask();
            await Task.WhenAny(rival, Task.Delay(20, Token));

            JsonNode? problem = await PostCommitAsync([second], writes);

            await rival;
            Assert.True(problem is null || TimeProvider.System.GetElapsedTime(began).TotalSeconds >= 1, $"{problem}");
        }
    }

    [Theory]
    [InlineData("transact", "{'proofs':null,'operations':[{'op':'put','key':'null','value':''}]}")]
    [InlineData("batch", "{'calls':[{'op':'put','key':'null','value':'','if':null}]}")]
    [InlineData("read", "{'ranges':[{'prefix':null}]}")]
    public async Task Null_InPlaceOfAGuard_IsRejected(string route, string body) =>
        Assert.Contains("is null", $"{(await store.PostAsync(route, body)).Lines[0]}");

    [Fact]
    public async Task ConcurrentTransfers_KeepTheirSum()
    {
        string[] keys = ["a-account", "t-account"];
        await store.Kv.BatchAsync(new WriteBatch().Put(keys[0], "100").Put(keys[1], "0"), Token);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(async _ =>
        {
            for (JsonNode? problem = new JsonObject(); problem is not null;)
            {
                JsonNode read = await ReadAsync($"'keys':['{keys[0]}','{keys[1]}'],'turn':{Quote(problem["turn"])}");
                string Moved(int i, int by) =>
                    $"{{'op':'put','key':'{keys[i]}','value':'{int.Parse($"{read["rows"]![i]!["value"]}") + by}'}},";
                problem = await PostCommitAsync([read], Moved(0, -1) + Moved(1, 1), $"{Guid.NewGuid()}");
                Assert.Equal("conflict", $"{problem?["kind"] ?? "conflict"}");
            }
        }));

        Assert.Equal("80", await store.Kv.GetTextAsync(keys[0], Token));
        Assert.Equal("20", await store.Kv.GetTextAsync(keys[1], Token));
    }

    [Fact]
    public async Task DamagedProofsAndTurns_NeverFailTheStore()
    {
        var random = new DeterministicRandom(7);
        await store.Kv.PutAsync(_room + "a", "", Token);
        JsonNode read = await ReadAsync($"'keys':['k'],'ranges':[{{'prefix':'{_room}'}},{{'start':'zz'}}]");
        await store.Kv.PutAsync(_room + "b", "", Token);
        string turn = $"{(await PostCommitAsync([read], Put("c")))!["turn"]}";
        for (int round = 0; round < 150; round++)
        {
            JsonObject damaged = round % 2 == 0
                ? new() { ["proof"] = Damage($"{read["proof"]}") }
                : new() { ["proof"] = $"{read["proof"]}", ["turn"] = Damage(turn) };

            Assert.Contains(
                await CommitAsync([damaged], operations: ""), (string[])["invalid", "conflict", "committed"]);
        }

        string Damage(string text)
        {
            byte[] bytes = Convert.FromBase64String(text);
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            return Convert.ToBase64String(bytes, 0, random.Chance(0.2) ? random.Next(bytes.Length) : bytes.Length);
        }
    }

    private static string Quote(JsonNode? text) => text is null ? "null" : $"'{text}'";

    private string Put(string guest) => $"{{'op':'put','key':'{_room}{guest}','value':''}},";

    private string Check(string name, JsonNode read) =>
        $"{{'op':'check','key':'{_room}{name}','revision':{read["rows"]![0]!["revision"]}}},";

    private async Task<JsonNode> ReadAsync(string fields)
    {
        (int status, JsonNode[] lines) = await store.PostAsync("read", $"{{{fields}}}");
        Assert.True(status == 200, $"{lines[0]}");
        return lines[0];
    }

    private async Task<string> CommitAsync(JsonNode[] reads, string operations, string? idempotencyKey = null) =>
        $"{(await PostCommitAsync(reads, operations, idempotencyKey))?["kind"] ?? "committed"}";

    /// <summary>Returns the problem; null = it has committed. Each operation ends with a comma.</summary>
    private async Task<JsonNode?> PostCommitAsync(JsonNode[] reads, string operations, string? idempotencyKey = null)
    {
        string proofs = string.Join(',', reads.Select(static read => Quote(read["proof"])));
        string turn = Quote(reads[^1]["turn"]);
        string body = $"{{'proofs':[{proofs}],'turn':{turn},'operations':[{operations.TrimEnd(',')}]}}";
        return (await store.PostAsync("transact", body, idempotencyKey)).Lines.SingleOrDefault();
    }
}
