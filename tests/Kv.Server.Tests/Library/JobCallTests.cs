using System.Text.Json.Nodes;
using Kv.Client;
using Kv.Client.Queues;

namespace Kv.Server.Tests.Library;

/// <summary>The calls of a worker, each of which is safe to repeat.</summary>
public sealed class JobCallTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private readonly string _queue = $"{Guid.NewGuid()}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private KvQueue Queue => new(store.Kv, _queue);

    [Fact]
    public async Task ClaimAndCompletion_ThatAreSentTwice_CountOnce()
    {
        string id = await Queue.EnqueueAsync("mail", cancellationToken: Token);
        string job = await PollAsync();
        string completion = $"{{'operations':[{{'op':'add','key':'z{_queue}'}},{{'op':'complete','job':'{job}'}}]}}";

        JsonNode[] claims = [await CallAsync("claim", job), await CallAsync("claim", job)];
        JsonNode renewal = await store.CallAsync("renew", $"{{'calls':[{{'op':'renew_job','job':'{job}'}}]}}");
        int[] statuses = new int[3];
        foreach ((int index, string key) in ((string[])["same", "same", "other"]).Index())
        {
            statuses[index] = (await store.PostAsync("transact", completion, key)).Status;
        }

        Assert.All(claims, claim => Assert.Equal($"{id} 1 mail", $"{claim["id"]} {claim["attempt"]} {claim["value"]}"));
        Assert.True((bool)renewal["applied"]!);
        Assert.Equal([204, 204, 412], statuses);
        Assert.Equal("1", await store.Kv.GetTextAsync("z" + _queue, Token));
    }

    [Fact]
    public async Task Completions_AreReadOnlyUpToTheSizeOfATransaction()
    {
        await Queue.EnqueueAsync(new string('x', 60_000), cancellationToken: Token);
        string job = await PollAsync();
        await CallAsync("claim", job);
        string completions = string.Join(',', Enumerable.Repeat($"{{'op':'complete','job':'{job}'}}", 200));

        JsonNode problem = await store.CallAsync("transact", $"{{'operations':[{completions}]}}");

        Assert.Contains("completed jobs exceed", $"{problem["detail"]}");
    }

    [Fact]
    public async Task Poll_ThatIsRetriedAfterItsWait_HasNoOffers() =>
        Assert.Empty((await store.CallAsync("jobs?wait_ms=0", $"{{'queue':'{_queue}'}}"))["offers"]!.AsArray());

    [Fact]
    public async Task Offer_ThatIsNotClaimed_GoesToAnotherWorker_AndOnlyOneGetsTheJob()
    {
        await Queue.EnqueueAsync("mail", cancellationToken: Token);
        (string frozen, string other) = (await PollAsync(), await PollAsync());

        Assert.Equal(1, (int)(await CallAsync("claim", other))["attempt"]!);
        Assert.Equal("missed", $"{(await CallAsync("claim", frozen))["outcome"]}");
        Assert.Equal("lost", $"{(await CallAsync("complete", frozen))["outcome"]}");
    }

    [Theory]
    [InlineData("complete", "", "completed", null)]
    [InlineData("release", "", "released", "ready {}")]
    [InlineData("postpone", "", "postponed", "delayed {'postponed':1}")]
    [InlineData("fail", ",'error':'full'", "dead", "dead {'attempts':1,'error':'full'}")]
    [InlineData("expire", "", "retried", $"delayed {{'attempts':1,'error':'{JobRecord.ExpiredError}'}}")]
    public async Task End_OfTheOnlyAttempt_MovesTheJob(string op, string fields, string outcome, string? left)
    {
        await Queue.EnqueueAsync("", cancellationToken: Token);
        string job = await PollAsync(",'attempts_max':1");
        await CallAsync("claim", job);

        Assert.Equal(outcome, $"{(await CallAsync(op, job, fields))["outcome"]}");
        Assert.Equal("lost", $"{(await CallAsync(op, job, fields))["outcome"]}");
        Assert.Equal(left, await store.Kv.ScanPrefixAsync(_queue, Token)
            .Select(row => $"{row.KeyText.Split('/')[1]} {row.ValueText.Trim().Replace('"', '\'')}")
            .SingleOrDefaultAsync(Token));
    }

    [Fact]
    public async Task Job_OfACommit_IsRunByADotNetWorker()
    {
        string id = QueueKeys.NewId(DateTimeOffset.UtcNow);
        string enqueue = $"{{'op':'enqueue','queue':'{_queue}','id':'{id}','value':'mail','delay_ms':1}}";
        await store.PostAsync("transact", $"{{'operations':[{enqueue}]}}");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        string? seen = null;

        await Queue.RunWorkerAsync(
            (job, _) =>
            {
                seen = $"{job.Id} {job.Payload}";
                return stop.CancelAsync();
            },
            cancellationToken: stop.Token);

        Assert.Equal($"{id} mail", seen);
    }

    [Theory]
    [InlineData("jobs?wait_ms=1", "{'queue':'a#b'}", "no #")]
    [InlineData("jobs?wait_ms=1", "{'queue':'a','claim_ttl_ms':9223372036854775807}", "must be from")]
    [InlineData("jobs", "{'queue':'a'}", "wait_ms")]
    [InlineData("transact", "{'operations':[{'op':'complete','job':'AwA='}]}", "not as a store has returned")]
    [InlineData("transact", "{'operations':[{'op':'enqueue','queue':'a','value':'','id':'1'}]}", "32 lower-case")]
    public async Task BadInput_NamesItsCause(string route, string body, string cause) =>
        Assert.Contains(cause, $"{(await store.CallAsync(route, body))["detail"]}");

    private async Task<string> PollAsync(string fields = "") =>
        $"{(await store.CallAsync("jobs?wait_ms=60000", $"{{'queue':'{_queue}'{fields}}}"))["offers"]![0]!["job"]}";

    private Task<JsonNode> CallAsync(string op, string job, string fields = "") =>
        store.CallAsync("batch", $"{{'calls':[{{'op':'{op}','job':'{job}'{fields}}}]}}");
}
