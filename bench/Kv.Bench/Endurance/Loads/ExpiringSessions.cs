using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Adds sessions with a TTL, and scans for the oldest live one. A pause bounds the live sessions.</summary>
internal sealed class ExpiringSessions(IKvClient client, string prefix) : ILane
{
    public const int SessionsPerStep = 10;

    private const int PauseMs = 20;
    private const int TimeToLiveMs = 200;
    private const int LateMsMax = 2_000;

    /// <summary>The number of a row without a TTL, so that every scan has a result.</summary>
    private const long Permanent = long.MaxValue - 1;

    private static readonly PutOptions Options = new() { TimeToLive = TimeSpan.FromMilliseconds(TimeToLiveMs) };

    private readonly Rows _sessions = new(prefix, 100);

    public Task FillAsync(CancellationToken stop) => _sessions.PutAsync(client, Permanent, 1, stop);

    public async Task StepAsync(long step, CancellationToken stop)
    {
        await _sessions.PutAsync(client, step * SessionsPerStep, SessionsPerStep, stop, Options);
        long expired = Math.Max(0, step - ((TimeToLiveMs + LateMsMax) / PauseMs)) * SessionsPerStep;
        Rows.Require(
            await _sessions.ScanAsync(client, 1, stop) is [var oldest]
                && string.CompareOrdinal(oldest.KeyText, _sessions.Key(expired)) >= 0,
            "a scan returned an expired session, or none");
        await Task.Delay(PauseMs, stop);
    }

    public async Task VerifyAsync(long steps, CancellationToken stop)
    {
        await Task.Delay(TimeToLiveMs + LateMsMax, stop);
        _sessions.Check(await _sessions.ScanAsync(client, null, stop), Permanent, 1);
    }
}
