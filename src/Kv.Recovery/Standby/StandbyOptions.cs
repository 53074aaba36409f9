using Kv.Client;
using Kv.Client.Core;

namespace Kv.Recovery.Standby;

/// <summary>What the services of a standby have in common. Tests make the sizes small.</summary>
internal sealed record StandbyOptions
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    public required TimeProvider Clock { get; init; }

    /// <summary>Differs between all processes.</summary>
    public required string Process { get; init; }

    /// <summary>Gets a line for the operator.</summary>
    public required Action<string> Log { get; init; }

    /// <summary>The shortest time from one step to the next.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The share of the time for which steps may pause the primary's writers.</summary>
    public double PauseShare { get; init; } = 0.01;

    /// <summary>While nothing changes, the standby is confirmed to be current so often.</summary>
    public TimeSpan IdleInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Each step of the first copy has so many bytes of rows.</summary>
    public long CopyBytes { get; init; } = 64 << 20;

    /// <summary>Each later step compares so many bytes of rows.</summary>
    public long CompareBytes { get; init; } = 256 << 10;

    public int BlockBytes { get; init; } = 256 << 10;

    public int ChunkBytes { get; init; } = 1 << 20;

    /// <summary>Steps of so many bytes in all are applied as one.</summary>
    public long MergeBytes { get; init; } = 4 << 20;

    public long MarkBytesMax { get; init; } = 64 << 20;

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
            catch (KvException cause) when (cause is not (KvInvalidRequestException or { IsClusterReplaced: true }))
            {
                cancellationToken.ThrowIfCancellationRequested();
                Log($"trying again: {cause.Message}");
                await PauseAsync(RetryPause, cancellationToken);
            }
        }
    }

    /// <summary>Chunks must not take the space that applying them needs.</summary>
    public async Task WaitForSpaceAsync(IStandby standby, CancellationToken cancellationToken)
    {
        for (int look = 0; await standby.IsLowOnSpaceAsync(cancellationToken); look++)
        {
            if (look % 60 == 0)
            {
                Log("waiting: a store of the standby is low on disk space");
            }

            await PauseAsync(RetryPause, cancellationToken);
        }
    }
}
