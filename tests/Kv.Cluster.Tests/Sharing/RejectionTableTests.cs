using System.Runtime.CompilerServices;
using Kv.Client;
using Kv.Client.AspNetCore;
using Kv.Client.Extensions;
using Kv.Client.Queues;
using Kv.Cluster.Tests.Faults;
using Kv.Cluster.Tests.Standby;
using Microsoft.AspNetCore.Session;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans;
using Orleans.Hosting;
using Orleans.Runtime;
using Orleans.Storage;

namespace Kv.Cluster.Tests.Sharing;

/// <summary>Every feature at a reached quota, on a full disk and in read-only mode.</summary>
[Long]
public sealed class RejectionTableTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly CancellationTokenSource _stop = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _stop.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("quota")]
    [InlineData("disk")]
    [InlineData("read-only")]
    public async Task EveryFeature_Reads_BlocksNoOther_AndResumes(string cause)
    {
        TestCluster primary = TestCluster.Prepare(1, "--set", "disk.fullBytes=400MiB");
        Tmpfs mounted = await Tmpfs.MountAsync(primary.Stores[0].DataFolder, mebi: 1_024);
        await primary.FoundAsync(regions: 1);
        await using Sites sites = await Sites.ConnectAsync(primary, await TestCluster.StartAsync(1, 1));

        // It has to be unmounted before the sites delete their directories.
        await using Tmpfs volume = mounted;
        await sites.InitAsync();
        await sites.FollowAsync();
        IKvClient tenant = sites.Writer.WithPrefix("t/");
        Row[] table =
        [
            await QueuesAsync(sites.Writer, cause), await LocksAsync(tenant), await RegistrationsAsync(tenant),
            await CacheAsync(tenant), await OutputCacheAsync(tenant), await SessionsAsync(tenant),
            await OrleansAsync(tenant), Backups(primary), await StandbyAsync(sites, cause),
        ];

        await SwitchAsync(isOn: true);
        await Task.WhenAll(table.Select(static row => row.During()));
        await SwitchAsync(isOn: false);
        await Task.WhenAll(table.Select(static row => row.Afterwards()));

        async Task SwitchAsync(bool isOn)
        {
            string[] command = cause == "quota"
                ? ["quota", "set", "t/", isOn ? "1" : "1GiB"]
                : ["cluster", "read-only", isOn ? "on" : "off"];
            await (cause == "disk" ? volume.ResizeAsync(isOn ? 400 : 1_024) : RunAsync(primary, command));
            await Wait.UntilAsync(async () =>
                await IsRejectedAsync(async () => await tenant.PutAsync("probe", "", Token)) == isOn ? null : cause);
        }
    }

    /// <summary>A completion of the full tenant waits, and its handler runs once. Another job passes it.</summary>
    private async Task<Row> QueuesAsync(KvClient client, string cause)
    {
        var queue = new KvQueue(client, "t/mail");
        await queue.EnqueueAsync("t/report");
        await queue.EnqueueAsync("none");
        int runs = 0;
        Task worker = Task.CompletedTask;
        return new Row(
            async () =>
            {
                await RejectedAsync(async () => await queue.EnqueueAsync("new"));
                worker = queue.RunWorkerAsync(HandleAsync, new KvWorkerOptions { Concurrency = 1 }, _stop.Token);
                await UntilAsync(async () => await queue.GetStatusAsync(Token) is var status
                    && (cause == "read-only" ? status.Ready == 2 : status.Ready == 1 && runs == 2));
            },
            async () =>
            {
                await UntilAsync(async () => await queue.GetStatusAsync(Token) is { Ready: 0, Delayed: 0 });
                await _stop.CancelAsync();
                await worker;
                Assert.Equal(("done", 2), (await client.GetTextAsync("t/report", Token), runs));
            });

        Task HandleAsync(KvJob job, CancellationToken token)
        {
            Interlocked.Increment(ref runs);
            return job.Payload == "none"
                ? Task.CompletedTask
                : job.CompleteAsync(tx => tx.Put(job.Payload, "done"), token);
        }
    }

    private static async Task<Row> LocksAsync(IKvClient tenant)
    {
        KvLock held = await tenant.LockAsync("held", TimeSpan.FromMinutes(10), Token);
        return new Row(
            async () =>
            {
                await RejectedAsync(async () => await tenant.LockAsync("new", TimeSpan.FromMinutes(10), Token));
                Assert.True(held.IsHeld && await tenant.ExistsAsync("held", Token));
                await Record.ExceptionAsync(async () => await held.DisposeAsync());
            },
            async () => await (await tenant.LockAsync("held", TimeSpan.FromMinutes(10), Token)).DisposeAsync());
    }

    private static async Task<Row> RegistrationsAsync(IKvClient tenant)
    {
        KvRegistration registration = await tenant.RegisterAsync("service", "a:1", TimeSpan.FromSeconds(30), Token);
        return new Row(
            async () =>
            {
                await RejectedAsync(() => tenant.RegisterAsync("service", "b:1", TimeSpan.FromSeconds(30), Token));
                Assert.True(await tenant.ExistsAsync("service/a:1", Token));
            },
            async () =>
            {
                await tenant.DeleteAsync("service/a:1", Token);
                await UntilAsync(async () => await tenant.ExistsAsync("service/a:1", Token));
                await registration.DisposeAsync();
            });
    }

    /// <summary>The clock is so far ahead that each read has to renew the entry.</summary>
    private static async Task<Row> CacheAsync(IKvClient tenant)
    {
        await new KvDistributedCache(tenant).SetStringAsync("entry", "kept", Token);
        var cache = new KvDistributedCache(tenant, clock: new LaterClock());
        return new Row(
            async () =>
            {
                Assert.Equal("kept", await cache.GetStringAsync("entry", Token));
                await RejectedAsync(() => cache.SetStringAsync("new", "value", Token));
            },
            () => cache.SetStringAsync("new", "value", Token));
    }

    private static async Task<Row> OutputCacheAsync(IKvClient tenant)
    {
        var pages = new KvOutputCacheStore(tenant);
        await UntilAsync(() => IsCachedAsync("old"));
        return new Row(
            async () =>
            {
                Assert.False(await IsCachedAsync("new"));
                await UntilAsync(async () => await pages.GetAsync("old", Token) is not null);
            },
            () => UntilAsync(() => IsCachedAsync("new")));

        async Task<bool> IsCachedAsync(string page)
        {
            await pages.SetAsync(page, [1], new[] { page }, TimeSpan.FromHours(1), Token);
            return await pages.GetAsync(page, Token) is not null;
        }
    }

    private static async Task<Row> SessionsAsync(IKvClient tenant)
    {
        await SignInAsync(await LoadAsync(TimeProvider.System), "ann");
        return new Row(
            async () => Assert.True((await LoadAsync(new LaterClock())).TryGetValue("ann", out _)),
            async () => await SignInAsync(await LoadAsync(new LaterClock()), "bob"));

        async Task<DistributedSession> LoadAsync(TimeProvider clock)
        {
            var session = new DistributedSession(
                new KvDistributedCache(tenant, clock: clock), "session", TimeSpan.FromMinutes(20),
                Timeout.InfiniteTimeSpan, static () => true, NullLoggerFactory.Instance, isNewSessionKey: false);
            await session.LoadAsync(Token);
            return session;
        }

        static Task SignInAsync(DistributedSession session, string user)
        {
            session.Set(user, [1]);
            return session.CommitAsync(Token);
        }
    }

    private static async Task<Row> OrleansAsync(IKvClient tenant)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo =>
            silo.UseKvClustering().AddKvGrainStorageAsDefault().UseKvReminders().Services.AddSingleton(tenant));
        IHost host = builder.Build();
        IGrainStorage storage = host.Services.GetRequiredKeyedService<IGrainStorage>("Default");
        IMembershipTable silos = host.Services.GetRequiredService<IMembershipTable>();
        IReminderTable reminders = host.Services.GetRequiredService<IReminderTable>();
        var grain = GrainId.Create("cart", "ann");
        var state = new GrainState<string>("apple");
        await silos.InitializeMembershipTableAsync(tryInitTableVersion: true);
        await storage.WriteStateAsync("cart", grain, state);
        return new Row(
            async () =>
            {
                var read = new GrainState<string>("");
                await storage.ReadStateAsync("cart", grain, read);
                Assert.Equal("apple", read.State);
                Assert.Empty((await silos.ReadAllAsync()).Members);
                Assert.Empty((await reminders.ReadRows(grain)).Reminders);
                await RejectedAsync(() => storage.WriteStateAsync("cart", grain, state));
            },
            async () =>
            {
                await storage.WriteStateAsync("cart", grain, state);
                await ((IAsyncDisposable)host).DisposeAsync();
            });
    }

    private Row Backups(TestCluster primary) => new(
        async () =>
        {
            await RunAsync(primary, "backup", _folder["full"]);
            await RunAsync(primary, "backup", "verify", _folder["full"], "--record");
        },
        () => RunAsync(primary, "backup", _folder["differential"], "--base", _folder["full"]));

    private static async Task<Row> StandbyAsync(Sites sites, string cause)
    {
        await sites.Writer.PutAsync("t/copied", "first", Token);
        await UntilAsync(async () => await sites.Reader.ExistsAsync("t/copied", Token));
        return new Row(
            async () =>
            {
                bool isKept = await IsRejectedAsync(async () => await sites.Writer.DeleteAsync("t/copied", Token));
                Assert.Equal(cause == "read-only", isKept);
                await UntilAsync(async () => await sites.Reader.ExistsAsync("t/copied", Token) == isKept);
            },
            async () =>
            {
                await sites.Writer.PutAsync("t/copied", "second", Token);
                await UntilAsync(async () => await sites.Reader.GetTextAsync("t/copied", Token) == "second");
            });
    }

    private static async Task<bool> IsRejectedAsync(Func<Task> write) =>
        (await Record.ExceptionAsync(write))?.GetBaseException() is KvDiskFullException or KvReadOnlyException;

    private static async Task RejectedAsync(Func<Task> write) => Assert.True(await IsRejectedAsync(write));

    private static Task UntilAsync(
        Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.UntilAsync(async () => await holds() ? null : what);

    private static async Task RunAsync(TestCluster cluster, params string[] words) =>
        (await Kvctl.RunAsync(cluster.Seeds, [.. words, "--timeout=1m"])).Succeeded();

    /// <summary>What a feature does while writes are rejected, and after that has ended.</summary>
    private sealed record Row(Func<Task> During, Func<Task> Afterwards);

    private sealed class LaterClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMinutes(10);
    }
}
