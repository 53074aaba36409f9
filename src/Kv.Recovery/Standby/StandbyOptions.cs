namespace Kv.Recovery.Standby;

/// <summary>What the services of a standby have in common. Tests make the sizes small.</summary>
internal sealed record StandbyOptions : StepOptions
{
    /// <summary>Each step of the first copy has so many bytes of rows.</summary>
    public long CopyBytes { get; init; } = 64 << 20;

    /// <summary>Each later step compares so many bytes of rows.</summary>
    public long CompareBytes { get; init; } = 256 << 10;

    public int BlockBytes { get; init; } = 256 << 10;

    public int ChunkBytes { get; init; } = 1 << 20;

    /// <summary>Steps of so many bytes in all are applied as one.</summary>
    public long MergeBytes { get; init; } = 4 << 20;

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
