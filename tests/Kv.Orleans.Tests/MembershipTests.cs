using Kv.Client;
using Kv.Client.Testing;
using static Kv.Orleans.Tests.Providers;

namespace Kv.Orleans.Tests;

public sealed class MembershipTests : IAsyncDisposable
{
    private readonly KvFake _fake = new();
    private readonly Providers _silo;

    public MembershipTests() => _silo = On(_fake.Client);

    private IMembershipTable Table => _silo.Table;

    public async ValueTask DisposeAsync()
    {
        await _silo.DisposeAsync();
        await _fake.DisposeAsync();
    }

    [Fact]
    public async Task EveryPropertyOfAnEntry_IsStored()
    {
        MembershipEntry entry = Silo(2, SiloStatus.ShuttingDown, second: 5);
        entry.AddSuspector(Silo(1).SiloAddress, Time(9));
        await InsertAsync(entry);

        MembershipEntry read = Assert.Single((await Table.ReadRowAsync(entry.SiloAddress)).Members).Item1;

        foreach (var property in typeof(MembershipEntry).GetProperties().Where(one => one.CanWrite))
        {
            Assert.NotEqual(property.GetValue(new MembershipEntry()), property.GetValue(entry));
            Assert.Equal(property.GetValue(entry), property.GetValue(read));
        }
    }

    [Fact]
    public async Task StoredTable_OfTheFirstRelease_IsRead()
    {
        await _fake.Client.PutAsync("orleans/shop/alive/main/127.0.0.1:11001@7", "\"2026-01-01T00:00:08Z\"");
        await _fake.Client.PutAsync("orleans/shop/members/main", """
            {"version":4,"eTag":"t","silos":[{"address":"127.0.0.1:11001@7","eTag":"r","status":"Active",
            "suspicions":[{"by":"127.0.0.1:11003@7","at":"2026-01-01T00:00:03Z"}],"proxyPort":30001,
            "machine":"machine","siloName":"silo 1","roleName":null,"updateZone":0,"faultZone":0,
            "startTime":"2026-01-01T00:00:00Z","aliveTime":"2026-01-01T00:00:01Z"}]}
            """);

        MembershipTableData table = await Table.ReadAllAsync();

        MembershipEntry entry = Assert.Single(table.Members).Item1;
        Assert.Equal(new TableVersion(4, "t"), table.Version);
        Assert.Equal(
            (Silo(1).SiloAddress, SiloStatus.Active, Time(8)), (entry.SiloAddress, entry.Status, entry.IAmAliveTime));
        Assert.Equal(Tuple.Create(Silo(3).SiloAddress, Time(3)), Assert.Single(entry.SuspectTimes!));
    }

    [Fact]
    public async Task OfSilosThatJoinAtOneVersion_OneSucceeds_AndNoReadSeesHalfOfIt()
    {
        var observer = new ReadsAfterEachWrite(_fake.Client, Table);
        await using Providers observed = On(observer);
        TableVersion next = (await Table.ReadAllAsync()).Version.Next();

        bool[] joined = await Task.WhenAll(
            Enumerable.Range(1, 8).Select(number => observed.Table.InsertRowAsync(Silo(number), next)));

        Assert.Single(joined, true);
        Assert.NotEmpty(observer.Seen);
        Assert.All(observer.Seen, table => Assert.Equal((1, 1), (table.Version.Version, table.Members.Count)));
    }

    [Fact]
    public async Task Cleanup_RemovesOnlySilosThatAreLongDead_AndInvalidatesNoETag()
    {
        MembershipEntry suspected = Silo(4, SiloStatus.Dead);
        suspected.AddSuspector(Silo(1).SiloAddress, Time(10));
        foreach (MembershipEntry one in
            new[] { Silo(1), Silo(2, SiloStatus.Dead), Silo(3, SiloStatus.Dead), suspected })
        {
            await InsertAsync(one);
        }

        await Table.UpdateIAmAliveAsync(Silo(2, second: 9));
        await Table.UpdateIAmAliveAsync(Silo(3, second: 10));
        MembershipTableData before = await Table.ReadAllAsync();

        await Table.CleanupDefunctSiloEntriesAsync(Time(10));

        Assert.Equal(
            ["silo 1", "silo 3", "silo 4"], (await Table.ReadAllAsync()).Members.Select(row => row.Item1.SiloName)
                .Order());
        Assert.Single(await _fake.Client.ScanPrefixAsync("orleans/shop/alive/").ToListAsync());
        Assert.True(await Table.UpdateRowAsync(Silo(1), before.Members[0].Item2, before.Version.Next()));
    }

    [Fact]
    public async Task Cleanup_RemovesOldSilosOfEveryStatusButActive()
    {
        foreach (SiloStatus status in Enum.GetValues<SiloStatus>())
        {
            await InsertAsync(Silo((int)status, status, second: 9));
        }

        await InsertAsync(Silo(100, SiloStatus.Joining, second: 10));

        await Table.CleanupDefunctSiloEntriesAsync(Time(10));

        Assert.Equal(
            [(SiloStatus.Joining, Time(10)), (SiloStatus.Active, Time(9))],
            (await Table.ReadAllAsync()).Members.Select(row => (row.Item1.Status, row.Item1.IAmAliveTime)).Order());
    }

    [Fact]
    public async Task Heartbeat_ChangesOnlyTheTime_OfAListedSilo()
    {
        await InsertAsync(Silo(1, SiloStatus.Dead));
        MembershipTableData before = await Table.ReadAllAsync();

        await Table.UpdateIAmAliveAsync(Silo(1, SiloStatus.Active, second: 30));
        await Table.UpdateIAmAliveAsync(Silo(2, SiloStatus.Active, second: 30));

        MembershipEntry entry = Assert.Single((await Table.ReadAllAsync()).Members).Item1;
        Assert.Equal((SiloStatus.Dead, Time(30)), (entry.Status, entry.IAmAliveTime));
        Assert.True(await Table.InsertRowAsync(Silo(3), before.Version.Next()));
    }

    [Fact]
    public async Task SiloThatAnotherDeclaresDead_SeesThatWithItsNextRead()
    {
        await using Providers other = On(_fake.Client);
        await InsertAsync(Silo(1));
        MembershipTableData table = await Table.ReadAllAsync();

        Assert.True(
            await other.Table.UpdateRowAsync(Silo(1, SiloStatus.Dead), table.Members[0].Item2, table.Version.Next()));

        Assert.Equal(SiloStatus.Dead, (await Table.ReadAllAsync()).Members[0].Item1.Status);
        Assert.False(await Table.UpdateRowAsync(Silo(1), table.Members[0].Item2, table.Version.Next()));
    }

    [Fact]
    public async Task Delete_LeavesOtherClusters()
    {
        await using Providers other = On(_fake.Client, cluster: "main2");
        await InsertAsync(Silo(1));
        await Table.UpdateIAmAliveAsync(Silo(1));
        await other.Table.UpdateIAmAliveAsync(Silo(2));

        await other.Table.DeleteMembershipTableEntriesAsync(Cluster);

        Assert.StartsWith("orleans/shop/alive/main2/", (await _fake.Client.ScanPrefixAsync("").SingleAsync()).KeyText);
    }

    [Fact]
    public async Task Initialization_WaitsForTheCluster_UntilItIsCancelled()
    {
        var client = new Failing(_fake.Client) { Failure = new KvTimeoutException("no quorum") };
        await using Providers early = On(client);
        using var stop = new CancellationTokenSource();
        Task cancelled = early.Table.InitializeMembershipTableAsync(true, stop.Token);
        Task waiting = early.Table.InitializeMembershipTableAsync(true);

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        client.Failure = null;
        await waiting;

        client.Failure = new KvInvalidRequestException("key", "the key is too long");
        await Assert.ThrowsAsync<KvInvalidRequestException>(() => early.Table.InitializeMembershipTableAsync(true));
    }

    private async Task InsertAsync(MembershipEntry entry) =>
        Assert.True(await Table.InsertRowAsync(entry, (await Table.ReadAllAsync()).Version.Next()));

    private sealed class Failing(IKvClient inner) : DelegatingKvClient(inner)
    {
        public KvException? Failure { get; set; }

        public override ValueTask<ValueWithRevision?> GetWithRevisionAsync(
            KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
            Failure is { } failure ? throw failure : base.GetWithRevisionAsync(key, options, cancellationToken);
    }

    private sealed class ReadsAfterEachWrite(IKvClient inner, IMembershipTable table) : DelegatingKvClient(inner)
    {
        public System.Collections.Concurrent.ConcurrentBag<MembershipTableData> Seen { get; } = [];

        public override async ValueTask<ConditionalReceipt> CompareAndPutAsync(
            KvBytes key, KvExpectation expected, KvBytes value, CancellationToken cancellationToken = default)
        {
            ConditionalReceipt receipt = await base.CompareAndPutAsync(key, expected, value, cancellationToken);
            Seen.Add(await table.ReadAllAsync(cancellationToken));
            return receipt;
        }
    }
}
