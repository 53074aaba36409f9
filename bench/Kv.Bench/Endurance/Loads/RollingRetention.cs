using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Adds a period of rows, deletes the range of the oldest period, and scans for the oldest row.</summary>
internal sealed class RollingRetention(IKvClient client, string prefix) : ILane
{
    private const int PeriodRows = 20;
    private const int LiveRows = 25 * PeriodRows;

    private readonly Rows _rows = new(prefix, 100);

    public Task FillAsync(CancellationToken stop) => _rows.PutAsync(client, 0, LiveRows, stop);

    public async Task StepAsync(long step, CancellationToken stop)
    {
        long oldest = step * PeriodRows;
        await _rows.PutAsync(client, oldest + LiveRows, PeriodRows, stop);
        await client.DeleteRangeAsync(_rows.Key(oldest), _rows.Key(oldest + PeriodRows), stop);
        _rows.Check(await _rows.ScanAsync(client, 1, stop), oldest + PeriodRows, 1);
    }

    public async Task VerifyAsync(long steps, CancellationToken stop) =>
        _rows.Check(await _rows.ScanAsync(client, null, stop), steps * PeriodRows, LiveRows);
}
