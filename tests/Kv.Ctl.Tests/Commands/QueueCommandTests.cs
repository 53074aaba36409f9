using System.Text.Json.Nodes;
using Kv.Client.Queues;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Commands;

public sealed class QueueCommandTests
{
    private static readonly string[] Ids = [$"{1:x32}", $"{2:x32}", $"{3:x32}"];

    private readonly CtlRun _ctl = new();

    [Fact]
    public async Task DeadLetters_AreListedRetriedAndRemoved()
    {
        await new KvQueue(_ctl.Data.Client, "mail").EnqueueAsync("later", TimeSpan.FromDays(1));
        foreach (string id in Ids)
        {
            await _ctl.Data.Client.PutAsync(
                $"mail#queue/dead/{id}", """{"attempts":4,"error":"a\n\u001bb"}""" + "\nhi");
        }

        CtlResult one = await _ctl.RunAsync("queue", "dead", "mail", "--limit", "1");
        Assert.Equal($"{Ids[0]}\t4\thi\ta  b\n", one.Output);
        Assert.Contains("more than", one.Error);
        Assert.Equal("a\n\eb", $"{(await JsonAsync("dead", "mail"))[2]!["error"]}");
        Assert.Equal(1, (int)(await JsonAsync("retry", "mail", Ids[1]))["retried"]!);
        (await _ctl.RunAsync("queue", "remove", "mail", Ids[1])).FailedWith(3, "no dead letter", "removed 0 of 1");
        (await _ctl.RunAsync("queue", "remove", "mail", "--all")).FailedWith(2, "--yes");
        Assert.Equal(2, (int)(await JsonAsync("remove", "mail", "--all", "--yes"))["removed"]!);
        Assert.StartsWith(
            $"ready\t1\ndelayed\t1\ndead\t0\noldest_id\t{Ids[1]}\n",
            (await _ctl.RunAsync("queue", "status", "mail")).Output);
    }

    [Fact]
    public async Task Jobs_AreListedAndCanceled()
    {
        string later = await new KvQueue(_ctl.Data.Client, "mail").EnqueueAsync("later", TimeSpan.FromDays(1));
        await _ctl.Data.Client.PutAsync($"mail#queue/ready/01/{Ids[0]}", """{"attempts":2,"claim":"a"}""" + "\nhi");
        await _ctl.Data.Client.PutAsync($"mail#queue/dead/{Ids[1]}", "{}\n");

        Assert.Equal(
            [$"{Ids[0]} running 2 hi", $"{later} waiting 0 later"],
            (await JsonAsync("jobs", "mail")).AsArray()
                .Select(job => $"{job!["id"]} {job["state"]} {job["attempts"]} {job["payload"]}"));
        Assert.Single((await JsonAsync("jobs", "mail", "--running")).AsArray());
        Assert.Contains("more than", (await _ctl.RunAsync("queue", "jobs", "mail", "--limit", "1")).Error);
        Assert.Equal(later, $"{(await JsonAsync("cancel", "mail", later))["canceled"]}");
        await JsonAsync("cancel", "mail", Ids[0]);
        Assert.Empty((await JsonAsync("jobs", "mail")).AsArray());
        (await _ctl.RunAsync("queue", "cancel", "mail", Ids[1])).FailedWith(3, "no job", "queue remove");
        (await _ctl.RunAsync("queue", "cancel", "mail", "x")).FailedWith(3, "no job");
    }

    [Theory]
    [InlineData("remove mail", "either")]
    [InlineData("retry mail 1 --all", "either")]
    [InlineData("status mail#queue/", "no #")]
    public async Task WrongUse_IsRejected(string words, string cause) =>
        (await _ctl.RunAsync(["queue", .. words.Split(' ')])).FailedWith(2, cause);

    private async Task<JsonNode> JsonAsync(params string[] words) =>
        JsonNode.Parse((await _ctl.RunAsync(["queue", .. words, "--output", "json"])).Output)!;
}
