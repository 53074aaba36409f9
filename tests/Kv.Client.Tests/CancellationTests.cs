namespace Kv.Client.Tests;

/// <summary>
/// What a caller sees who cancels, as a web server does when its visitor has gone away: with the option on always an
/// OperationCanceledException, which knows whether a write may have taken effect.
/// </summary>
public sealed class CancellationTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PutCancelledOnItsWay_MaybeApplied(bool asCanceled)
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        await using KvClient client = await ConnectAsync(cluster, asCanceled);
        using var aborted = new CancellationTokenSource();
        Task<WriteReceipt> put = await SendAsync(cluster, () => client.PutAsync("a", "v", aborted.Token));

        await aborted.CancelAsync();

        if (asCanceled)
        {
            var error = await Assert.ThrowsAsync<KvOperationCanceledException>(() => put);
            Assert.True(error.MaybeApplied);
            Assert.Equal(aborted.Token, error.CancellationToken);
            Assert.IsType<KvUndeterminedException>(error.InnerException);
        }
        else
        {
            await Assert.ThrowsAsync<KvUndeterminedException>(() => put);
        }
    }

    [Fact]
    public async Task GetCancelledOnItsWay_IsNotApplied()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        await using KvClient client = await ConnectAsync(cluster, asCanceled: true);
        using var aborted = new CancellationTokenSource();
        Task<byte[]?> get = await SendAsync(cluster, () => client.GetAsync("a", aborted.Token));

        await aborted.CancelAsync();

        Assert.False((await Assert.ThrowsAsync<KvOperationCanceledException>(() => get)).MaybeApplied);
        var unsent = await Assert.ThrowsAsync<KvOperationCanceledException>(
            async () => await client.PutAsync("a", "v", aborted.Token));
        Assert.False(unsent.MaybeApplied);
    }

    [Fact]
    public async Task BatchAndRangeCancelledHalfway_MaybeApplied()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        await using KvClient client = await ConnectAsync(cluster, asCanceled: true);
        cluster.MuteRegion = 20;
        using var aborted = new CancellationTokenSource();
        Task<BatchResult> batch = client.BatchAsync(new WriteBatch().Put("a", "").Put("z", ""), aborted.Token).AsTask();
        Task<DeleteRangeResult> range = client.DeleteRangeAsync(KvRange.All, aborted.Token).AsTask();

        // Two writes of each, one of them answered, before anybody cancels.
        await Wait.UntilAsync(() => cluster.RequestCount >= 5 && client.OutstandingCount == 2);

        // A store responds in order, so the responses to those writes have arrived once this read returns.
        await client.GetAsync("a", cancellationToken: Ct);
        await aborted.CancelAsync();

        var batchError = await Assert.ThrowsAsync<KvOperationCanceledException>(() => batch);
        Assert.True(batchError.MaybeApplied);
        BatchResult parts = Assert.IsType<KvBatchException>(batchError.InnerException).Result;
        Assert.Equal(1, parts.Count(BatchPartOutcome.Applied));
        var rangeError = await Assert.ThrowsAsync<KvOperationCanceledException>(() => range);
        Assert.True(rangeError.MaybeApplied);
        Assert.Equal(1, Assert.IsType<KvDeleteRangeException>(rangeError.InnerException).Result.RegionCount);
    }

    [Fact]
    public async Task OtherErrors_StayWhatTheyAre()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await ConnectAsync(cluster, asCanceled: true);
        using var never = new CancellationTokenSource();

        await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await client.PutAsync("", "v", never.Token));
    }

    private static Task<KvClient> ConnectAsync(LoopbackCluster cluster, bool asCanceled) =>
        cluster.ConnectAsync(new KvClientOptions
        {
            OperationTimeout = TimeSpan.FromSeconds(60),
            AttemptTimeout = TimeSpan.FromSeconds(30),
            CancelsAsCanceled = asCanceled,
        });

    /// <summary>Begins a call and returns when a store has it, which never answers.</summary>
    private static async Task<Task<T>> SendAsync<T>(LoopbackCluster cluster, Func<ValueTask<T>> call)
    {
        cluster.IsMute = true;
        int seen = cluster.RequestCount;
        Task<T> running = call().AsTask();
        await Wait.UntilAsync(() => cluster.RequestCount > seen);
        return running;
    }
}
