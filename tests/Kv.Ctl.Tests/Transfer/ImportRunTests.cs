using System.IO.Pipelines;
using System.Text;
using Kv.Base;
using Kv.Ctl.Tests.Fakes;
using Kv.Ctl.Transfer;
using Kv.Recovery.Data;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Tests.Transfer;

/// <summary>An import sorts its rows in runs.</summary>
public sealed class ImportRunTests : IAsyncDisposable
{
    private readonly MemoryData _data = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _data.DisposeAsync();

    /// <summary>Some keys differ only far behind their shared start, or only by zeros at the end.</summary>
    [Fact]
    [Seeded]
    public void Batches_HaveEveryRowOnce_InKeyOrder_AndThoseOfAKeyInTheirOwn()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        using var rows = new RunRows();
        var run = new ImportRun(int.MaxValue, rows);
        for (int line = 0; line < 20_000; line++)
        {
            byte[] key = [.. "row/"u8, (byte)random.Next(3), .. new byte[random.Next(12)]];
            key = random.Chance(0.5) ? key : [.. key, (byte)random.Next(50)];
            run.Add(new ImportLine(line, new KeyValueRow(key, new byte[random.Next(100)])));
        }

        ImportLine[][] batches = [.. run.Batches(() => 4_000)];

        ImportLine[] lines = [.. batches.SelectMany(batch => batch)];
        Assert.Equal(Enumerable.Range(0, 20_000), lines.Select(line => (int)line.Line).Order());
        Assert.All(
            batches, batch => Assert.Equal(batch.Select(KeyOf).Order(StringComparer.Ordinal), batch.Select(KeyOf)));
        Assert.All(batches, batch => Assert.InRange(batch.Sum(line => line.Bytes), 1, 4_000));
        Assert.All(lines.GroupBy(KeyOf, line => line.Line), ofKey => Assert.Equal(ofKey.Order(), ofKey));

        static string KeyOf(ImportLine line) => Convert.ToHexString(line.Row.Key.Span);
    }

    [Fact]
    [Seeded]
    public async Task KeysThatRepeatAcrossRuns_KeepTheirLastValues_WhileBatchesOvertakeEachOther()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        (string Key, string Value)[] rows =
            [.. Enumerable.Range(0, 4_000).Select(i => ($"k{random.Next(300)}", $"{i}"))];
        _data.BeforePut = async (key, _) => await Task.Delay(key[^1] == '7' && key[^2] == '1' ? 3 : 0, Token);

        await ImportAsync(Csv(rows), runBytesMax: 20_000);

        Assert.All(
            rows.GroupBy(row => row.Key),
            key => Assert.Equal(key.Last().Value, Encoding.UTF8.GetString(_data[key.Key]!)));
    }

    [Theory]
    [InlineData(true, 5 << 20)]
    [InlineData(false, 13 << 20)]
    public async Task Import_ReadsNoFurtherAheadThanTwoRuns(bool isSorted, long aheadMax)
    {
        const int Count = 24_000;
        const int LineBytes = 1_008;
        string value = new('v', 1_000);
        using MemoryStream input =
            Csv(Enumerable.Range(0, Count).Select(i => ($"{(isSorted ? i : Count - i):000000}", value)));
        long putCount = 0;
        long ahead = 0;
        _data.BeforePut = (_, _) =>
        {
            ahead = Math.Max(ahead, input.Position - (++putCount * LineBytes));
            return default;
        };

        await ImportAsync(input, runBytesMax: 6 << 20);

        Assert.InRange(ahead, aheadMax / 4, aheadMax);
    }

    [Fact]
    public async Task RowsOfAPipe_AreWritten_WhileItStaysOpen()
    {
        var pipe = new Pipe();
        Task import = ImportAsync(pipe.Reader.AsStream(), runBytesMax: 1 << 20);

        foreach (string key in (string[])["b", "a"])
        {
            await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes($$"""{"key":"{{key}}","value":"1"}""" + "\n"), Token);
            await Wait.UntilAsync(() => _data[key] is not null);
        }

        await pipe.Writer.CompleteAsync();
        await import;
        Assert.Equal(2, _data.Acknowledged.Count);
    }

    [Fact]
    public async Task Import_IsInterrupted_WhileItsPipeIsIdle()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes("""{"key":"a","value":"1"}""" + "\n"), Token);
        using var interrupt = new CancellationTokenSource();
        var options = new ImportOptions { InputName = "rows", Concurrency = 1 };
        using var runner =
            new ImportRunner(_data, options, new TransferCounters(), TextWriter.Null, TimeProvider.System);
        Task import = runner.RunAsync(pipe.Reader.AsStream(), interrupt.Token);
        await Wait.UntilAsync(() => _data["a"] is not null);

        await interrupt.CancelAsync();

        CtlException stop = await Assert.ThrowsAsync<CtlException>(() => import);
        await pipe.Writer.CompleteAsync();
        Assert.Contains("import all lines again", stop.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RowThatExpiresWhileItWaits_StillReplacesTheEarlierValue()
    {
        _data["a"] = [1];
        using var input =
            new MemoryStream("""{"key":"a","value":"new","expires":"2030-01-01T00:30:00Z"}"""u8.ToArray());
        var options = new ImportOptions { InputName = "rows", Concurrency = 1 };
        using var runner = new ImportRunner(_data, options, new TransferCounters(), TextWriter.Null, new HourlyClock());

        await runner.RunAsync(input, Token);

        Assert.Equal("new"u8.ToArray(), _data["a"]);
    }

    [Fact]
    public async Task RowOfAPipe_WaitsForNoTimer()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes("""{"key":"a","value":"1"}""" + "\n"), Token);
        var options = new ImportOptions { InputName = "rows", Concurrency = 1 };
        using var runner = new ImportRunner(_data, options, new TransferCounters(), TextWriter.Null, new HourlyClock());

        Task import = runner.RunAsync(pipe.Reader.AsStream(), Token);

        await Wait.UntilAsync(() => _data["a"] is not null);
        await pipe.Writer.CompleteAsync();
        await import;
        Assert.Single(_data.Acknowledged);
    }

    [Fact]
    public async Task HalfLineOfAPipe_IsNotWritten_IfASignalFollowsItsEnd()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync("key,value\nk,ha"u8.ToArray(), Token);
        await pipe.Writer.CompleteAsync();
        using var interrupt = new CancellationTokenSource();
        var clock = new HourlyClock { OnTimer = interrupt.Cancel };
        var options = new ImportOptions { InputName = "rows", Concurrency = 1 };
        using var runner = new ImportRunner(_data, options, new TransferCounters(), TextWriter.Null, clock);

        await Assert.ThrowsAsync<CtlException>(() => runner.RunAsync(pipe.Reader.AsStream(), interrupt.Token));

        Assert.Null(_data["k"]);
    }

    private static MemoryStream Csv(IEnumerable<(string Key, string Value)> rows) =>
        new(Encoding.UTF8.GetBytes("key,value\n" + string.Concat(rows.Select(row => $"{row.Key},{row.Value}\n"))));

    private async Task ImportAsync(Stream input, int runBytesMax)
    {
        var options = new ImportOptions { InputName = "rows", Concurrency = 64, RunBytesMax = runBytesMax };
        using var runner =
            new ImportRunner(_data, options, new TransferCounters(), TextWriter.Null, TimeProvider.System);
        await Task.Run(() => runner.RunAsync(input, Token), Token);
    }

    /// <summary>Each reading is an hour after the one before, and no timer fires.</summary>
    private sealed class HourlyClock : TimeProvider
    {
        private DateTimeOffset _now = new(2029, 12, 31, 23, 0, 0, TimeSpan.Zero);

        public Action? OnTimer { get; init; }

        public override DateTimeOffset GetUtcNow() => _now += TimeSpan.FromHours(1);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            OnTimer?.Invoke();
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }
    }
}
