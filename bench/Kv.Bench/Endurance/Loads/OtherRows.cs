using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>20 MB of rows, of which each step of a load overwrites one, however fast it runs. Thread-safe.</summary>
internal sealed class OtherRows(IKvClient client)
{
    public const string Prefix = "other/";

    private const int Count = 20_000;
    private const int BatchRows = 16;

    /// <summary>A prime, so that the writes reach every row, and every flush overlaps all tables.</summary>
    private const int Stride = 7_919;

    private readonly Rows _rows = new(Prefix, 1_000);
    private long _steps;

    public Task FillAsync(CancellationToken stop) => _rows.PutAsync(client, 0, Count, stop);

    public async Task OnStepAsync(CancellationToken stop)
    {
        long steps = Interlocked.Increment(ref _steps);
        if (steps % BatchRows != 0)
        {
            return;
        }

        var batch = new WriteBatch();
        for (long step = steps - BatchRows; step < steps; step++)
        {
            long number = step * Stride % Count;
            batch.Put(_rows.Key(number), _rows.Value(number));
        }

        await client.BatchAsync(batch, stop);
    }
}
