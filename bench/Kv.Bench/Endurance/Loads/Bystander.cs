using System.Diagnostics;
using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Times gets and scans of a region that no load writes.</summary>
internal sealed class Bystander(IKvClient client)
{
    public const string Prefix = "quiet/";

    private const int Count = 10;
    private const int PauseMs = 4;
    private const int WarmUpRounds = 200;

    private readonly Rows _rows = new(Prefix, 100);

    public List<double> GetsMs { get; } = [];

    public List<double> ScansMs { get; } = [];

    /// <summary>Also reads the rows, so that the cost of first calls does not count as that of a young store.</summary>
    public async Task FillAsync(CancellationToken stop)
    {
        await _rows.PutAsync(client, 0, Count, stop);
        await Task.WhenAll(
            Enumerable.Range(0, WarmUpRounds).SelectMany(_ => new[] { GetAsync(stop), ScanAsync(stop) }));
    }

    public Task ReadAsync(Task until, CancellationToken stop) =>
        Task.WhenAll(RepeatAsync(GetAsync, GetsMs, until, stop), RepeatAsync(ScanAsync, ScansMs, until, stop));

    private static async Task RepeatAsync(
        Func<CancellationToken, Task> read, List<double> durationsMs, Task until, CancellationToken stop)
    {
        while (!until.IsCompleted)
        {
            long began = Stopwatch.GetTimestamp();
            await read(stop);
            durationsMs.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            await Task.Delay(PauseMs, stop);
        }
    }

    private Task GetAsync(CancellationToken stop) => _rows.CheckGetAsync(client, 0, stop);

    private async Task ScanAsync(CancellationToken stop) =>
        _rows.Check(await _rows.ScanAsync(client, Count, stop), 0, Count);
}
