namespace Kv.Client.Tests;

public sealed class ContendedUpdateTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task UpdatesOfOneKey_AlsoThroughAPrefix_WriteOnceEach()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();
        IKvClient shop = client.WithPrefix("shop/");

        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => i % 2 == 0
            ? client.IncrementAsync("shop/visits", cancellationToken: Ct).AsTask()
            : shop.IncrementAsync("visits", cancellationToken: Ct).AsTask()));

        Assert.Equal("100", await client.GetTextAsync("shop/visits", Ct));

        // One that has read the key before another took the turn may still conflict once.
        Assert.InRange(cluster.Identities.Count, 100, 200);
    }

    [Fact]
    public async Task UpdatesThatFail_PassTheirTurnOn()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();

        Task[] updates =
        [
            .. Enumerable.Range(0, 20).Select(_ => client.UpdateAsync(
                "k", held => held is null ? [1] : throw new InvalidOperationException("sold out"), Ct).AsTask()),
        ];
        await Task.WhenAll(updates).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Assert.Equal(19, updates.Count(static update => update.Exception?.InnerException is InvalidOperationException));
        Assert.False(client.Turns.IsTaken(Google.Protobuf.ByteString.CopyFromUtf8("k")));
    }

    [Fact]
    public async Task Update_ThatWaitsForItsTurn_CanBeCancelled_AndWritesNothing()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();
        using var held = await client.Turns.TakeAsync(Google.Protobuf.ByteString.CopyFromUtf8("k"), 60_000, Ct);
        using var cancel = new CancellationTokenSource();

        Task update = client.IncrementAsync("k", cancellationToken: cancel.Token).AsTask();
        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => update);
        Assert.Empty(cluster.Identities);
    }

    /// <summary>The holder's function may be waiting for this very update.</summary>
    [Fact]
    public async Task Update_BehindATurnThatNeverEnds_ContinuesWithoutOne()
    {
        var turns = new Core.KeyTurns(TimeProvider.System, TimeSpan.FromMilliseconds(20));
        var key = Google.Protobuf.ByteString.CopyFromUtf8("k");
        using Core.KeyTurns.Turn holder = await turns.TakeAsync(key, 60_000, Ct);

        using Core.KeyTurns.Turn second = await turns.TakeAsync(key, 60_000, Ct);

        Assert.True(second.HasWaited);
        Assert.Same(holder, second.Line.Holder);
    }

    [Fact]
    public async Task Update_ThatHasQueuedForMostOfItsTimeout_GetsItsTurnAfterANewerOne()
    {
        var clock = new ManualClock();
        var turns = new Core.KeyTurns(clock, TimeSpan.FromHours(1));
        var key = Google.Protobuf.ByteString.CopyFromUtf8("k");
        Core.KeyTurns.Turn holder = await turns.TakeAsync(key, 1_000, Ct);
        Task<Core.KeyTurns.Turn> older = turns.TakeAsync(key, 1_000, Ct).AsTask();
        clock.AdvanceMs(900);
        Task<Core.KeyTurns.Turn> newer = turns.TakeAsync(key, 1_000, Ct).AsTask();

        holder.Dispose();
        (await newer).Dispose();

        using Core.KeyTurns.Turn last = await older;
        Assert.Same(last, last.Line.Holder);
    }

    [Fact]
    public async Task Update_WhoseTurnDoesNotCome_FailsAtItsTimeout()
    {
        var turns = new Core.KeyTurns(TimeProvider.System, TimeSpan.FromHours(1));
        var key = Google.Protobuf.ByteString.CopyFromUtf8("k");
        Core.KeyTurns.Turn holder = await turns.TakeAsync(key, 60_000, Ct);

        var late = await Assert.ThrowsAsync<KvTimeoutException>(() => turns.TakeAsync(key, 20, Ct).AsTask());
        holder.Dispose();

        Assert.Contains("nothing was written", late.Message);
        Assert.False(turns.IsTaken(key));
    }
}
