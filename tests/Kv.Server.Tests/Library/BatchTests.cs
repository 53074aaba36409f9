using System.Text.Json.Nodes;
using Kv.Client;

namespace Kv.Server.Tests.Library;

public sealed class BatchTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("'get'", "'row':{'value':'5'}", "5")]
    [InlineData("'get','exists_only':true,'max_staleness_ms':0", "'row':{}", "5")]
    [InlineData("'put','value':'new','if':{'value':'5'}", "'applied':true", "new")]
    [InlineData("'put','value':'new','if':{'absent':true}", "'applied':false,'current':{'value':'5'}", "5")]
    [InlineData("'get_and_put','value':'new'", "'applied':true,'previous':{'value':'5'}", "new")]
    [InlineData("'delete','if':{'value':'5'}", "'applied':true", null)]
    [InlineData("'add','by':'-7','if':{'value':'5'}", "'applied':true,'number':'-2'", "-2")]
    [InlineData("'append','value':'00'", "'applied':true,'number':'3'", "500")]
    [InlineData("'touch','ttl_ms':3600000,'if':{'value':'5'}", "'applied':true", "5")]
    [InlineData("'sequence','count':3", "'applied':true,'number':'0'", "5")]
    [InlineData("'reset_sequence','to':3", "'applied':true,'number':'0'", "5")]
    public async Task Call_HasItsEffect_AndItsResult(string op, string result, string? value)
    {
        string key = $"{Guid.NewGuid()}";
        await store.Kv.PutAsync(key, "5", Token);

        JsonNode line = (await store.PostAsync("batch", $"{{'calls':[{{'key':'{key}','op':{op}}}]}}")).Lines.Single();

        Assert.Equal($"{{'index':0,{result}}}", WithoutRevisions(line).ToJsonString().Replace('"', '\''));
        Assert.Equal(value, await store.Kv.GetTextAsync(key, Token));
    }

    [Theory]
    [InlineData("batch?packed", """{"calls":[{"op":"get","key":"packed"}]}""", "0AFF")]
    [InlineData("scan?packed", "prefix=packed", "1C0000002200000024000000{0}00000000000000007061636B65640AFF")]
    public async Task PackedResponse_HasItsRawBytesAfterTheLine(string target, string body, string raw)
    {
        ulong revision = (await store.Kv.PutAsync("packed", new byte[] { 0x0A, 0xFF }, Token)).Revision;

        using HttpResponseMessage response = await store.Http.PostAsync(target, new StringContent(body), Token);

        byte[] bytes = await response.Content.ReadAsByteArrayAsync(Token);
        int start = Array.IndexOf(bytes, (byte)'\n') + 1;
        Assert.Equal("application/x-kv-packed-json", $"{response.Content.Headers.ContentType}");
        Assert.Equal(bytes.Length - start, (int)JsonNode.Parse(bytes.AsSpan(0, start))!["raw"]!);
        Assert.Equal(
            raw.Replace("{0}", Convert.ToHexString(BitConverter.GetBytes(revision))),
            Convert.ToHexString(bytes.AsSpan(start)));
    }

    [Fact]
    public async Task RawValues_FollowTheLine_AlsoPastACallThatIsMalformed()
    {
        const string Calls = "{'op':'put','key':'raw/1','raw':2},{'op':'put','key':'raw/2','raw':1,'value':''},"
            + "{'op':'put','key':'raw/3','raw':0},{'op':'append','key':'raw/4','raw':3}";

        JsonNode[] lines = (await store.PostAsync("batch?packed", $"{{'calls':[{Calls}]}}\n\n1234\n")).Lines;

        Assert.Equal(1, (int)lines.Single(static line => line["problem"] is not null)["index"]!);
        Assert.Equal(
            ["raw/1=\n1", "raw/3=", "raw/4=34\n"],
            await store.Kv.ScanPrefixAsync("raw/", Token).Select(row => $"{row.KeyText}={row.ValueText}")
                .ToListAsync(Token));
    }

    [Theory]
    [InlineData("batch?packed", "2", "\n1")]
    [InlineData("batch?packed", "2", "\n123")]
    [InlineData("batch?packed", "-1", "\n")]
    [InlineData("batch?packed", "'1'", "\n1")]
    [InlineData("batch", "1", "\n")]
    public async Task RawValues_WhoseLengthsDoNotAddUp_FailAllCalls(string route, string length, string rest)
    {
        string calls = $"{{'op':'put','key':'unwritten','value':''}},{{'op':'put','key':'other','raw':{length}}}";

        Assert.Equal(400, (await store.PostAsync(route, $"{{'calls':[{calls}]}}{rest}")).Status);
        Assert.False(await store.Kv.ExistsAsync("unwritten", Token));
    }

    [Fact]
    public async Task Calls_FailAlone_AndAreAppliedOnceForTheirKeys()
    {
        const string Body = """
            {'calls':[{'op':'add','key':'n','idempotency_key':'1'},{'op':'add','key':'n','idempotency_key':'2'},
            {'op':'put','key':'','value':''},{'op':'get','key':'nowhere'}]}
            """;
        await store.PostAsync("batch", Body);

        JsonNode[] lines = [.. (await store.PostAsync("batch", Body)).Lines.OrderBy(line => (int)line["index"]!)];

        Assert.Equal(["1", "2"], lines[..2].Select(static line => $"{line["number"]}").Order());
        Assert.Equal("invalid", $"{lines[2]["problem"]!["kind"]}");
        Assert.Equal("""{"index":3,"row":null}""", lines[3].ToJsonString());
        Assert.Equal("2", await store.Kv.GetTextAsync("n", Token));
    }

    [Theory]
    [InlineData("{'op':'delete','key':'k','if':{}}", "one of revision")]
    [InlineData("{'op':'get','key':'k','if':{'absent':true}}", "'if' is not one of")]
    [InlineData("{'op':'touch','key':'k','ttl_ms':1}", "a touch needs")]
    [InlineData("{'op':'delete','key':'k','idempotency_key':''}", "is empty")]
    [InlineData("{'op':'delete','key':'k','if':null}", "'if' is null")]
    [InlineData("{'op':'erase','key':'k'}", "op must be")]
    public async Task MalformedCall_FailsAlone(string call, string cause)
    {
        await store.Kv.PutAsync("k", "kept", Token);

        (_, JsonNode[] lines) = await store.PostAsync("batch", $"{{'calls':[{{'op':'get','key':'nowhere'}},{call}]}}");

        Assert.Contains(cause, $"{lines.Single(line => (int)line["index"]! == 1)["problem"]!["detail"]}");
        Assert.Null(lines.Single(line => (int)line["index"]! == 0)["problem"]);
        Assert.Equal("kept", await store.Kv.GetTextAsync("k", Token));
    }

    private static JsonNode WithoutRevisions(JsonNode line)
    {
        foreach (JsonObject one in line.AsObject().Select(static field => field.Value).Append(line).OfType<JsonObject>()
            .ToArray())
        {
            one.Remove("revision");
            one.Remove("revision_string");
        }

        return line;
    }
}
