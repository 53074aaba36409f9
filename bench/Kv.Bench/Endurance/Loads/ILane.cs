namespace Kv.Bench.Endurance;

/// <summary>One log, queue or lock with constant live data. Its steps run in order, and check what they read.</summary>
internal interface ILane
{
    Task FillAsync(CancellationToken stop);

    /// <summary>Runs the step with this number, counted from 0.</summary>
    Task StepAsync(long step, CancellationToken stop);

    /// <summary>Checks all live data after so many steps.</summary>
    Task VerifyAsync(long steps, CancellationToken stop);
}
