using System.Collections.Concurrent;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Cluster.Tests.Backups;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>A booking takes a seat on the flight out and one on the flight back, or none.</summary>
public sealed class ConditionalBatchTests(ITestOutputHelper output)
{
    private const int Clients = 12;
    private const int Rounds = 6;
    private const int AttemptsPerLayout = 60;

    /// <summary>The seats of bookings whose response was late, and whose region has split since.</summary>
    private readonly ConcurrentQueue<string[]> _undetermined = new();

    private int _attempts;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Sweep]
    [Seeded]
    public async Task Bookings_WhileRegionsSplitAndMerge_AreWholeOrAbsent()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        await using BackupLab lab = await BackupLab.StartAsync(regions: 1);
        await using var admin = new KvAdmin(lab.Cluster.Seeds, TimeSpan.FromMinutes(2));
        using var stop = new CancellationTokenSource();
        Task<List<string>>[] clients =
            [.. Enumerable.Range(0, Clients).Select(_ => BookAsync(lab.Cluster, random.Fork(), stop.Token))];
        for (int round = 0; round < Rounds; round++)
        {
            await ChangeAsync(async () => await admin.SplitRegionAsync(
                new SplitRegionRequest { SplitKeys = { ByteString.CopyFromUtf8("m") } }, Token));
            await ChangeAsync(async () => await admin.MergeRegionsAsync(
                new MergeRegionsRequest { RegionId = (await admin.RegionsAsync(Token))[^1].Region.Id }, Token));
        }

        await stop.CancelAsync();
        string[] booked = [.. (await Task.WhenAll(clients)).SelectMany(static seats => seats)];

        output.WriteLine($"{booked.Length / 2} of {_attempts} attempts have booked");
        Assert.InRange(booked.Length / 2, 1, _attempts - 1);

        // Each client has one booking in flight, so a split or a merge leaves at most one per client in doubt.
        Assert.InRange(_undetermined.Count, 0, Clients * 2 * Rounds);
        string[] stored = (await lab.ScanAsync("")).Split(' ');
        IEnumerable<string> unconfirmed =
            _undetermined.Where(seats => seats.Any(stored.Contains)).SelectMany(static seats => seats);
        Assert.Equal(booked.Concat(unconfirmed).Order(StringComparer.Ordinal), stored);

        async Task ChangeAsync(Func<Task> change)
        {
            // A region rejects a change until the last one has ended.
            await Wait.UntilAsync(async () =>
            {
                await change();
                return null;
            });
            int awaited = Volatile.Read(ref _attempts) + AttemptsPerLayout;
            await Wait.UntilAsync(() => Volatile.Read(ref _attempts) >= awaited || clients.Any(one => one.IsCompleted));
        }
    }

    /// <summary>Returns the seats of its bookings, as a scan shows them.</summary>
    private async Task<List<string>> BookAsync(TestCluster cluster, DeterministicRandom random, CancellationToken stop)
    {
        await using KvClient client = await cluster.ConnectAsync();
        List<string> seats = [];
        while (!stop.IsCancellationRequested)
        {
            // Few seats are on sale at a time, so that often only one of the two is taken.
            int booking = Interlocked.Increment(ref _attempts);
            string outward = $"out/{(booking / 2) + random.Next(8):d7}";
            string back = $"back/{(booking / 2) + random.Next(8):d7}";
            WriteBatch batch = new WriteBatch().PutIfAbsent(outward, $"{booking}");
            batch = random.Chance(0.5)
                ? batch.PutIfAbsent(back, $"{booking}")
                : batch.Require(back, KvExpectation.Absent).Put(back, $"{booking}");
            string[] both = [$"{outward}={booking}", $"{back}={booking}"];
            try
            {
                seats.AddRange((await client.BatchAsync(batch, Token)).AllApplied ? both : []);
            }
            catch (KvUndeterminedException)
            {
                _undetermined.Enqueue(both);
            }
        }

        return seats;
    }
}
