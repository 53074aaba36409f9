using Kv.Client.Core;
using Kv.Rpc.Client;

namespace Kv.Client.Admin;

/// <summary>The machines that the seeds stand for, as <see cref="SeedMachine"/> writes them. Thread-safe.</summary>
internal sealed class SeedMachines(string[] seeds, TimeProvider clock)
{
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(10);

    /// <summary>One name that resolves slowly must not hold up the calls to the other seeds for long.</summary>
    public static readonly TimeSpan ResolveTimeoutMax = TimeSpan.FromMilliseconds(500);

    private volatile Resolved? _resolved;

    public async ValueTask<IReadOnlyList<string>> ListAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (_resolved is { } known && clock.GetElapsedTime(known.At) < AgeMax)
        {
            return known.Machines;
        }

        timeout = TimeSpan.FromTicks(Math.Clamp(timeout.Ticks, 0, ResolveTimeoutMax.Ticks));
        int[] counts = await Task.WhenAll(seeds.Select(
            seed => HostDialer.CountMachinesAsync(new Uri($"http://{seed}").IdnHost, timeout, cancellationToken)))
            .ConfigureAwait(false);
        var machines = new List<string>();
        foreach ((string seed, int count) in seeds.Zip(counts))
        {
            for (int index = 0; index < Math.Min(count, SeedMachine.CountMax); index++)
            {
                machines.Add(new SeedMachine(seed, index).ToString());
            }
        }

        _resolved = new Resolved(machines, clock.GetTimestamp());
        return machines;
    }

    private sealed record Resolved(IReadOnlyList<string> Machines, long At);
}
