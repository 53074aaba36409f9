using System.Text.RegularExpressions;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Kv.Client.Extensions.Tests.LongLived;

/// <summary>Each long-lived object works again after each fault, or its owner has an error with the cause.</summary>
public sealed class LongLivedTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly FaultCluster _cluster = new();
    private readonly CancellationTokenSource _stop = new();

    public static TheoryData<Fault> Faults => [.. Enum.GetValues<Fault>()];

    private static SubjectKind[] AllKinds => [.. DotNetSubjects.All, .. ProcessSubjects.All];

    public ValueTask InitializeAsync() => new(_cluster.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Faults))]
    [Sweep]
    public Task InProcess_RecoverOrReport(Fault fault) => RunAsync(fault, DotNetSubjects.All, faultSeconds: 3);

    [Long]
    [Theory]
    [MemberData(nameof(Faults))]
    public Task OtherProcesses_RecoverOrReport(Fault fault) => RunAsync(fault, ProcessSubjects.All, faultSeconds: 3);

    /// <summary>The fault outlasts timeouts, parked polls and the TTLs of locks.</summary>
    [Soak]
    [Theory]
    [MemberData(nameof(Faults))]
    public async Task AllClients_RecoverWithinTenSeconds(Fault fault) =>
        Assert.InRange(await RunAsync(fault, AllKinds, faultSeconds: 18), 0, 10);

    [Fact]
    public Task FairLock_ServesDotNetAndHttpInOrder() => QueueAsync([.. DotNetSubjects.All, .. DotNetSubjects.All]);

    [Long]
    [Fact]
    public Task FairLock_ServesAllClientsInOrder() => QueueAsync([.. AllKinds, .. AllKinds.Reverse()]);

    [Fact]
    [Sweep]
    public async Task StoreThatStaysCutOff_EndsItsWatchesAndLockWaits()
    {
        Cell[] cells = await StartAsync(
            DotNetSubjects.All.Where(kind => kind.Name.StartsWith("http")), _cluster.Root, "idle");

        _cluster.Stores[0].CutOff();
        await Task.WhenAll(cells.Select(ProbeAsync));

        Assert.All(await Task.WhenAll(cells.Select(cell => cell.Error)), Assert.Null);
    }

    [Fact]
    [Sweep]
    public async Task UserWhoMayReadOneService_FindsIt_AndIsDegradedOnlyByItsDeniedCache()
    {
        await _cluster.Root.PutAsync("svc/cart/a:1", "");
        await using KvClient earlier = NewClient();
        await using var narrowed = new ServiceCaller(earlier);
        await narrowed.WaitForTargetAsync("http://cart", "a:1");
        await _cluster.SetRightsAsync("svc/cart/", _cluster.Token);
        await _cluster.Root.BatchAsync(new WriteBatch().Delete("svc/cart/a:1").Put("svc/cart/b:2", ""));
        await using KvClient client = NewClient();
        await using var caller = new ServiceCaller(client);

        await narrowed.WaitForTargetAsync("http://cart", "b:2");
        await caller.WaitForTargetAsync("http://cart", "b:2");
        Assert.Equal("bank", await caller.TargetOfAsync("http://bank"));
        await HealthAsync(HealthStatus.Healthy);
        Assert.Null(await new AspNetCore.KvOutputCacheStore(client).GetAsync("page", default));
        await HealthAsync(HealthStatus.Degraded);

        Task HealthAsync(HealthStatus expected) => Wait.UntilAsync(async () =>
        {
            var check = new Services.KvHealthCheck(client);
            var health = await check.CheckHealthAsync(new() { Registration = new("kv", check, null, []) });
            return health.Status == expected ? null : health.Description;
        });
    }

    /// <summary>What an error has to say; null = the object has to survive.</summary>
    private static string? CauseOf(Fault fault, SubjectKind kind) => fault switch
    {
        Fault.ReplacedCluster => "replaced|belongs to cluster|deleted",
        _ when kind.IsBackground => null,
        Fault.WithdrawnRight => "access denied",
        _ when kind.Role == Role.Follower => null,
        Fault.FullDisk => "disk",
        Fault.LostQuorum => "leader|quorum|no contact|did not respond|timed out|no store served",
        _ => null,
    };

    private KvClient NewClient() =>
        new(new KvClientOptions { Seeds = _cluster.Seeds, TokenFile = _cluster.TokenFile });

    /// <summary>Returns the longest recovery, in seconds.</summary>
    private async Task<double> RunAsync(Fault fault, IEnumerable<SubjectKind> kinds, int faultSeconds)
    {
        await using KvClient idle = NewClient();
        await using KvClient busy = NewClient();
        Cell[] busyCells = await StartAsync(kinds, busy, "busy");
        Cell[] cells = [.. busyCells, .. await StartAsync(kinds, idle, "idle")];
        using var loaded = new CancellationTokenSource();
        Task load = KeepBusyAsync(busy, busyCells, loaded.Token);

        await _cluster.RunAsync(fault, () => Task.Delay(TimeSpan.FromSeconds(faultSeconds)));
        await loaded.CancelAsync();
        await load;
        await Task.WhenAll(cells.Select(ProbeAsync));
        await Wait.UntilAsync(() => Task.FromResult(cells.FirstOrDefault(one => !one.Error.IsCompleted)?.Subject.Key));

        double longest = 0;
        List<string> wrong = [];
        foreach ((SubjectKind kind, Subject subject, Task<string?> ended) in cells)
        {
            string? error = await ended;
            double seconds = subject.EndedAfter.TotalSeconds;
            output.WriteLine($"{fault} {subject.Key} {error ?? $"works after {seconds:0.0} s"}");
            longest = error is null ? Math.Max(longest, seconds) : longest;
            if (error is not null && (CauseOf(fault, kind) is not { } cause || !Regex.IsMatch(error, cause)))
            {
                wrong.Add($"{subject.Key} {error}");
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        return longest;
    }

    private async Task QueueAsync(SubjectKind[] kinds)
    {
        List<Cell> waiters = [];
        foreach (SubjectKind kind in kinds.Where(kind => kind.Role == Role.Waiter))
        {
            waiters.Add(await StartAsync(kind, _cluster.Root, "job"));
        }

        Assert.All(await TicketsAsync("job"), ticket => Assert.Matches(
            "^job#waiting/[0-9a-f]{16}-[0-9a-f]{8} .+ #[0-9a-f]{16}$", $"{ticket.KeyText} {ticket.ValueText}"));
        await _cluster.Root.DeleteAsync("job");

        Assert.All(await Task.WhenAll(waiters.Select(cell => cell.Error)), Assert.Null);
        ulong[] tokens = [.. waiters.Select(cell => cell.Subject.FencingToken)];
        Assert.Equal(tokens.Distinct().Order(), tokens);
    }

    private Task<Cell[]> StartAsync(IEnumerable<SubjectKind> kinds, KvClient client, string prefix) =>
        Task.WhenAll(kinds.Select(kind => StartAsync(kind, client, $"{prefix}/{kind.Name}/")));

    private async Task<Cell> StartAsync(SubjectKind kind, KvClient client, string key)
    {
        var subject = new Subject(_cluster, client, key, _stop.Token);
        await _cluster.Root.PutAsync(kind.Role == Role.Waiter ? key : key + "row", "the test");
        int queued = (await TicketsAsync(key)).Length;
        Task<string?> error = ErrorAsync();
        await Wait.UntilAsync(async () =>
        {
            Assert.False(error.IsCompleted, error.IsCompleted ? $"{key} {await error}" : null);
            bool hasQueued = kind.Role == Role.Waiter && (await TicketsAsync(key)).Length > queued;
            return hasQueued || subject.Started.Task.IsCompleted ? null : $"the start of {key}";
        });
        return new Cell(kind, subject, error);

        async Task<string?> ErrorAsync()
        {
            Exception? thrown = await Record.ExceptionAsync(() => kind.Run(subject));
            subject.EndedAfter = subject.SinceFault.Elapsed;
            return thrown?.Message;
        }
    }

    private ValueTask<KeyValueEntry[]> TicketsAsync(string key) =>
        _cluster.Root.ScanPrefixAsync(key + "#waiting/").ToArrayAsync();

    /// <summary>Stores notice free space on their disks a moment later.</summary>
    private async Task ProbeAsync(Cell cell)
    {
        cell.Subject.SinceFault.Start();
        await Wait.UntilAsync(async () =>
        {
            await _cluster.Root.PutAsync(cell.Subject.Key + Subject.Probe, "after");
            return null;
        });
        await _cluster.Root.CompareAndDeleteAsync(cell.Subject.Key, KvExpectation.Value("the test"u8.ToArray()));
    }

    private static async Task KeepBusyAsync(KvClient client, Cell[] cells, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var rows = new WriteBatch();
            Array.ForEach(cells, cell => rows.Put(cell.Subject.Key + "row", "busy"));
            await Task.WhenAll(client.BatchAsync(rows, stop).AsTask(), Task.Delay(100, stop))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>The error is null if the subject has worked.</summary>
    private sealed record Cell(SubjectKind Kind, Subject Subject, Task<string?> Error);
}
