using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Appends a row, deletes from the prefix up to the oldest live row, and gets another key.</summary>
internal sealed class TrimmedLog(IKvClient client, string prefix) : ILane
{
    private const int LiveRows = 100;

    private readonly Rows _log = new(prefix + "log/", 100);
    private readonly Rows _other = new(prefix + "other/", 100);

    public Task FillAsync(CancellationToken stop) =>
        Task.WhenAll(_log.PutAsync(client, 0, LiveRows, stop), _other.PutAsync(client, 0, 1, stop));

    public async Task StepAsync(long step, CancellationToken stop)
    {
        await client.PutAsync(_log.Key(step + LiveRows), _log.Value(step + LiveRows), stop);
        await client.DeleteRangeAsync(_log.Prefix, _log.Key(step + 1), stop);
        await _other.CheckGetAsync(client, 0, stop);
    }

    public async Task VerifyAsync(long steps, CancellationToken stop) =>
        _log.Check(await _log.ScanAsync(client, null, stop), steps, LiveRows);
}
