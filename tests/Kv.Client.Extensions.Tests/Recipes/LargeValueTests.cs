using System.IO.Pipelines;
using Kv.Client.Queues;
using Kv.Client.Testing;
using Kv.Recipes;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Recipes;

public sealed class LargeValueTests : IDisposable
{
    private static readonly byte[] Old = [.. Enumerable.Range(0, 1_200_000).Select(i => (byte)(i % 251))];

    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly KvFake _fake;
    private readonly LargeValues _values;

    public LargeValueTests()
    {
        _fake = new KvFake(options => options.Clock = _clock);
        _values = new LargeValues(_fake.Client);
    }

    public void Dispose() => _fake.Dispose();

    [Fact]
    public async Task Read_DuringAReplacement_GetsTheWholeOldValue_WhichIsDeletedLater()
    {
        await _values.WriteAsync("v", new MemoryStream(Old));
        var pipe = new Pipe();
        Task<bool> reading = _values.ReadAsync("v", pipe.Writer.AsStream());
        byte[] read = new byte[Old.Length];
        await pipe.Reader.AsStream().ReadExactlyAsync(read.AsMemory(0, 1));

        await _values.WriteAsync("v", new MemoryStream([1, 2]));

        await pipe.Reader.AsStream().ReadExactlyAsync(read.AsMemory(1));
        Assert.True(await reading && Old.SequenceEqual(read));
        await CleanUpAsync();
        Assert.Equal([1, 2], await ReadAsync());
        await _values.DeleteAsync("v");
        await CleanUpAsync();
        Assert.Equal(0, await _fake.Client.ScanAsync().CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task UploadThatFailsOrFreezes_LeavesOnlyTheOldValue(bool freezes)
    {
        await _values.WriteAsync("v", new MemoryStream(Old));
        int before = await CountKeysAsync();
        var pipe = new Pipe();
        Task uploading = _values.WriteAsync("v", pipe.Reader.AsStream());
        await pipe.Writer.WriteAsync(new byte[600_000]);
        await Wait.UntilAsync(async () => await CountKeysAsync() == before + 3 ? null : "two chunks and their mark");

        if (freezes)
        {
            await CleanUpAsync();
            Assert.Equal(before, await CountKeysAsync());
        }

        await pipe.Writer.CompleteAsync(freezes ? null : new IOException("the sender has left"));

        await Assert.ThrowsAsync<IOException>(() => uploading);
        Assert.Equal(before, await CountKeysAsync());
        Assert.Equal(Old, await ReadAsync());
    }

    private ValueTask<int> CountKeysAsync() =>
        _fake.Client.ScanAsync(KvTuple.Range("large"), keysOnly: true).CountAsync();

    private async Task<byte[]> ReadAsync()
    {
        var copy = new MemoryStream();
        await _values.ReadAsync("v", copy);
        return copy.ToArray();
    }

    private async Task CleanUpAsync()
    {
        var later = new FakeTimeProvider(_clock.GetUtcNow().AddHours(2));
        var queue = new KvQueue(_fake.Client, LargeValues.CleanupQueue) { Clock = later };
        using var stop = new CancellationTokenSource();
        Task worker = queue.RunWorkerAsync(_values.HandleAsync, cancellationToken: stop.Token);
        await Wait.UntilAsync(async () => (await queue.GetStatusAsync()).OldestId);
        await stop.CancelAsync();
        await worker;
    }
}
