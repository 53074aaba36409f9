using System.Net;
using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;

namespace Kv.Client.Extensions.Tests.LongLived;

/// <summary>The long-lived objects of the .NET client and of the HTTP API.</summary>
internal static class DotNetSubjects
{
    public static readonly SubjectKind[] All =
    [
        new("watch", Role.Follower, WatchAsync),
        new("mirror", Role.Follower, MirrorAsync) { IsBackground = true },
        new("configuration", Role.Follower, ConfigurationAsync) { IsBackground = true },
        new("discovery", Role.Follower, DiscoveryAsync) { IsBackground = true },
        new("registration", Role.Holder, RegistrationAsync) { IsBackground = true },
        new("lock-wait", Role.Waiter, WaitAsync),
        new("lock-renewal", Role.Holder, RenewAsync),
        new("candidate", Role.Waiter, CandidateAsync),
        new("leader", Role.Holder, LeaderAsync),
        new("http-watch", Role.Follower, EventSourceAsync),
        new("http-lock-wait", Role.Waiter, HttpWaitAsync),
    ];

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>A fault outlasts it.</summary>
    private static readonly TimeSpan ShortTtl = TimeSpan.FromSeconds(2);

    /// <summary>Reconnects as the HTML standard says, through a load balancer: only an error status ends it.</summary>
    public static async Task EventSourceAsync(Subject subject)
    {
        string lastId = "";
        await AcrossStoresAsync(subject, HttpMethod.Get, $"watch?prefix={subject.Key}", async request =>
        {
            request.Headers.Add("Accept", "text/event-stream");
            request.Headers.Add("Last-Event-ID", lastId);
            using var response = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, subject.Stop);
            await RequireSuccessAsync(response);
            Stream events = await response.Content.ReadAsStreamAsync();
            await foreach (SseItem<string> item in SseParser.Create(events).EnumerateAsync(subject.Stop))
            {
                lastId = item.EventId ?? lastId;
                subject.Started.TrySetResult();
                if (item.Data.Contains(Subject.Probe))
                {
                    return true;
                }
            }

            return false;
        });
    }

    /// <summary>Sends the request again after the failures for which the manual says so.</summary>
    public static Task HttpWaitAsync(Subject subject) => AcrossStoresAsync(
        subject, HttpMethod.Post, $"locks/{subject.Key}?fair&wait_ms=60000&ttl_ms=500", async request =>
        {
            using HttpResponseMessage response = await Http.SendAsync(request, subject.Stop);
            bool hasNewToken = request.Headers.Authorization!.Parameter != subject.Cluster.Token;
            if ((hasNewToken && response.StatusCode == HttpStatusCode.Unauthorized)
                || (int)response.StatusCode is 409 or 503 or 504)
            {
                return false;
            }

            await RequireSuccessAsync(response);
            subject.FencingToken = (ulong)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["token"]!;
            return true;
        });

    private static async Task WatchAsync(Subject subject)
    {
        await foreach (KvChanges batch in subject.Client.WatchAsync(KvRange.Prefix(subject.Key), null, subject.Stop))
        {
            subject.Started.TrySetResult();
            if (batch.Any(change => change.KeyText == subject.Key + Subject.Probe))
            {
                return;
            }
        }
    }

    private static async Task MirrorAsync(Subject subject)
    {
        await using KvMirror mirror = await subject.Client.MirrorAsync(subject.Key);
        await subject.UntilAsync(
            () => mirror.Rows.ContainsKey(subject.Key + Subject.Probe) && mirror.Failure is null, () => mirror.Failure);
    }

    private static async Task ConfigurationAsync(Subject subject)
    {
        using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddKv(subject.Client, subject.Key).Build();
        await subject.UntilAsync(() => settings[Subject.Probe.Replace('/', ':')] is not null, subject.Degraded);
    }

    private static async Task DiscoveryAsync(Subject subject)
    {
        await using var caller = new ServiceCaller(subject.Client, subject.Key);
        while (await caller.TargetOfAsync("http://cart") != "probe:1")
        {
            await subject.UntilAsync(() => subject.Degraded() is null, subject.Degraded);
            await Task.Delay(50, subject.Stop);
        }
    }

    private static async Task RegistrationAsync(Subject subject)
    {
        await using KvRegistration me = await subject.Client.RegisterAsync(subject.Key + "cart", "a:1", ShortTtl);
        await subject.UntilAsync(() => subject.SinceFault.Elapsed > ShortTtl && me.IsRegistered, () => me.Failure);
    }

    private static async Task WaitAsync(Subject subject)
    {
        var options = new KvLockOptions { Fair = true, WaitThroughOutages = true };
        await using KvLock held = await subject.Client.LockAsync(subject.Key, options, subject.Stop);
        subject.FencingToken = held.Token;
    }

    private static async Task RenewAsync(Subject subject)
    {
        TimeSpan ttl = TimeSpan.FromSeconds(15);
        await using KvLock held = await subject.Client.LockAsync(subject.Key, ttl, subject.Stop);
        await subject.UntilAsync(() => held.LostReason is not null || WasRenewed(held, ttl, subject));
        Assert.True(held.LostReason is null, held.LostReason);
    }

    private static Task CandidateAsync(Subject subject) => subject.Client.LeadAsync(
        subject.Key, (held, _) => Task.FromResult(subject.FencingToken = held.Token), subject.Stop);

    private static Task LeaderAsync(Subject subject) => subject.Client.LeadAsync(
        subject.Key,
        new KvLockOptions { TimeToLive = ShortTtl },
        (held, leading) => subject.UntilAsync(() => WasRenewed(held, ShortTtl, subject)).WaitAsync(leading),
        subject.Stop);

    private static bool WasRenewed(KvLock held, TimeSpan ttl, Subject subject) =>
        held.IsHeld && held.TimeLeft + subject.SinceFault.Elapsed > ttl * 0.95;

    private static async Task RequireSuccessAsync(HttpResponseMessage response)
    {
        if (!response.IsSuccessStatusCode)
        {
            Assert.Fail(await response.Content.ReadAsStringAsync());
        }
    }

    private static async Task AcrossStoresAsync(
        Subject subject, HttpMethod method, string route, Func<HttpRequestMessage, Task<bool>> send)
    {
        for (int attempt = 0; ; attempt++)
        {
            using var request = new HttpRequestMessage(method, $"{subject.Cluster.Apis[attempt % 3]}/{route}");
            request.Headers.Authorization = new("Bearer", subject.Cluster.Token);
            try
            {
                if (await send(request))
                {
                    return;
                }
            }
            catch (Exception cause) when (cause is HttpRequestException or IOException)
            {
                // The store has stopped.
            }

            await Task.Delay(100, subject.Stop);
        }
    }
}
