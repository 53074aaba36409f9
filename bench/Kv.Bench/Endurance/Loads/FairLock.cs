using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Several callers ask for a fair lock together, and each hands it over at once.</summary>
internal sealed class FairLock(IKvClient client, string prefix) : ILane
{
    public const int Callers = 4;

    private static readonly KvLockOptions Options = new() { Fair = true, TimeToLive = TimeSpan.FromMinutes(1) };

    private ulong _token;

    public Task FillAsync(CancellationToken stop) => Task.CompletedTask;

    public Task StepAsync(long step, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => HoldAsync(stop)));

    public async Task VerifyAsync(long steps, CancellationToken stop) =>
        Rows.Require(await client.LockOwnerAsync(prefix + "lock", stop) is null, "a released lock has a holder");

    private async Task HoldAsync(CancellationToken stop)
    {
        await using KvLock held = await client.LockAsync(prefix + "lock", Options, stop);
        Rows.Require(Interlocked.Exchange(ref _token, held.Token) < held.Token, "a fencing token did not increase");
    }
}
