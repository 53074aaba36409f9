using Kv.Client;
using Kv.Client.Core;

namespace Kv.Recovery.Standby;

/// <summary>What the services that work with steps have in common. Tests make the sizes small.</summary>
internal abstract record StepOptions
{
    public static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>While nothing changes, a service looks for marks so often.</summary>
    public static readonly TimeSpan IdleLook = TimeSpan.FromMilliseconds(100);

    public required TimeProvider Clock { get; init; }

    /// <summary>Differs between all processes.</summary>
    public required string Process { get; init; }

    /// <summary>Gets a line for the operator.</summary>
    public required Action<string> Log { get; init; }

    /// <summary>The shortest time from one step to the next.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The share of the time for which steps may pause the cluster's writers.</summary>
    public double PauseShare { get; init; } = 0.01;

    /// <summary>While nothing changes, the last step is confirmed to be current so often.</summary>
    public TimeSpan IdleInterval { get; init; } = TimeSpan.FromSeconds(30);

    public long MarkBytesMax { get; init; } = 64 << 20;

    /// <summary>Whether the cause is an outage or a missing right, which may end.</summary>
    public static bool MayPass(Exception cause) =>
        cause is KvException and not (KvInvalidRequestException or KvException { IsClusterReplaced: true });

    public async Task PauseAsync(TimeSpan time, CancellationToken cancellationToken)
    {
        await Pause.ForAsync(time > TimeSpan.Zero ? time : TimeSpan.Zero, Clock, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>Runs the attempt until it returns, through outages and missing rights.</summary>
    public async Task RetryAsync(Func<Task> attempt, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await attempt();
                return;
            }
            catch (KvException cause) when (MayPass(cause))
            {
                cancellationToken.ThrowIfCancellationRequested();
                Log($"trying again: {cause.Message}");
                await PauseAsync(RetryPause, cancellationToken);
            }
        }
    }
}
