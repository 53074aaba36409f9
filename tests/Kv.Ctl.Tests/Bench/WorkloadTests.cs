using Kv.Base;
using Kv.Bench.Loads;
using Kv.Bench.Results;

namespace Kv.Ctl.Tests.Bench;

[Sweep]
public sealed class WorkloadTests : IAsyncDisposable
{
    private const int Keys = 1_000;
    private const int Steps = 4_000;

    private readonly CountingTarget _target = new();

    public ValueTask DisposeAsync() => _target.DisposeAsync();

    [Theory]
    [InlineData("grow", 0, 1, 0, 1)]
    [InlineData("a", 0.5, 0.5, 0, 0)]
    [InlineData("b", 0.95, 0.05, 0, 0)]
    [InlineData("c", 1, 0, 0, 0)]
    [InlineData("d", 0.95, 0.05, 0, 0.05)]
    [InlineData("e", 0, 0.05, 0.95, 0.05)]
    [InlineData("f", 1, 0.5, 0, 0)]
    public async Task Load_HasItsMix(string kind, double gets, double puts, double scans, double newKeys)
    {
        Workload workload = await RunAsync(Enum.Parse<LoadKind>(kind, ignoreCase: true));

        Assert.Equal(gets, (double)_target.Gets.Count / Steps, tolerance: 0.02);
        Assert.Equal(puts, (double)(_target.Puts - Keys) / Steps, tolerance: 0.02);
        Assert.Equal(scans, (double)_target.Scans / Steps, tolerance: 0.02);
        Assert.Equal(newKeys, (double)(_target.Rows.Count - Keys) / Steps, tolerance: 0.02);
        Assert.Equal(_target.Puts * 48, workload.WrittenBytes);
    }

    [Fact]
    public async Task WorkloadD_ReadsMostlyWhatItHasInserted()
    {
        await RunAsync(LoadKind.D);

        int inserted = _target.Gets.Count(static key => Convert.ToInt64(key[16..], 16) >= Keys);
        Assert.InRange(inserted, _target.Gets.Count / 2, _target.Gets.Count);
    }

    [Fact]
    public async Task PopularKeysAndInserts_AreSpreadOverTheKeySpace()
    {
        await RunAsync(LoadKind.C);
        string[] popular = [.. _target.Gets.CountBy(static key => key).OrderByDescending(static key => key.Value)
            .Take(10).Select(static key => key.Key)];
        await RunAsync(LoadKind.Grow);

        Assert.InRange(popular.DistinctBy(static key => key[0]).Count(), 5, 10);
        Assert.All(_target.Rows.Keys.CountBy(static key => key[0]), part => Assert.InRange(part.Value, 300, 325));
    }

    [Fact]
    public async Task MissingValue_FailsTheRun() => await Assert.ThrowsAsync<InvalidOperationException>(
        () => new Workload(_target, new Records(Keys, 32)).StepAsync(LoadKind.C, new DeterministicRandom(1)));

    [Fact]
    public void Zipfian_DrawsEachRankByItsWeight()
    {
        var ranks = new Zipfian(10);
        var random = new DeterministicRandom(1);
        double[] weights = [.. Enumerable.Range(1, 10).Select(static k => Math.Pow(k, -0.99))];

        var drawn = Enumerable.Range(0, 100_000).CountBy(_ => ranks.Next(random)).ToDictionary();

        Assert.Equal(Enumerable.Range(0, 10), drawn.Keys.Order());
        Assert.All(drawn, rank => Assert.Equal(weights[rank.Key] / weights.Sum(), rank.Value / 1e5, tolerance: 0.004));
    }

    [Fact]
    public void Rates_AreOfWholeWindowsBeforeTheEnd()
    {
        var rates = new RateOverTime(TimeSpan.FromSeconds(70));
        foreach (int second in (int[])[5, 11, 39, 41, 50, 69, 71])
        {
            rates.Count(TimeSpan.FromSeconds(second));
        }

        Assert.Equal([2.0 / 30, 3.0 / 30], rates.PerSecond());
        Assert.Null(new RateOverTime(TimeSpan.FromSeconds(29)).PerSecond());
    }

    private async Task<Workload> RunAsync(LoadKind kind)
    {
        var workload = new Workload(_target, new Records(Keys, 32));
        var random = new DeterministicRandom(1);
        await workload.LoadAsync(concurrency: 1);
        for (int i = 0; i < Steps; i++)
        {
            await workload.StepAsync(kind, random);
        }

        return workload;
    }

    private sealed class CountingTarget : ITarget
    {
        private readonly SortedSet<string> _order = new(StringComparer.Ordinal);

        public Dictionary<string, byte[]> Rows { get; } = [];

        public List<string> Gets { get; } = [];

        public int Puts { get; private set; }

        public int Scans { get; private set; }

        public string Name => "memory";

        public Task PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken)
        {
            Puts++;
            _order.Add(Convert.ToHexString(key));
            Rows[Convert.ToHexString(key)] = value;
            return Task.CompletedTask;
        }

        public Task PutBothAsync(
            byte[] key, byte[] value, byte[] otherKey, byte[] otherValue, CancellationToken cancellationToken) =>
            Task.WhenAll(PutAsync(key, value, cancellationToken), PutAsync(otherKey, otherValue, cancellationToken));

        public Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key, CancellationToken cancellationToken)
        {
            Gets.Add(Convert.ToHexString(key));
            return Task.FromResult<ReadOnlyMemory<byte>?>(Rows.GetValueOrDefault(Gets[^1]));
        }

        public Task<int> ScanAsync(
            byte[] start, byte[] end, int count, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> row,
            CancellationToken cancellationToken)
        {
            Scans++;
            string[] keys =
                [.. _order.GetViewBetween(Convert.ToHexString(start), Convert.ToHexString(end)).Take(count)];
            Array.ForEach(keys, key => row(Convert.FromHexString(key), Rows[key]));
            return Task.FromResult(keys.Length);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
